//! The lock manager: tracks lock holders and waiters, and detects whether a wait closes a cycle.
//!
//! It only keeps records and never waits. A request that cannot be granted keeps its place in the queue. When it is
//! granted later, its owner is reported as woken. Owners are transactions, and each waits for at most one lock.
//! Requests are served in order of arrival, so none starves. Only conversions (an owner requesting a stronger mode than
//! it holds) go first. Sessions, rows and conversations are only identifiers here.

mod cycle;
mod mode;
mod resource;

use std::collections::VecDeque;

use foldhash::HashMap;
pub(crate) use mode::LockMode;
pub(crate) use resource::Resource;

use crate::engine::state::ids::TxnId;

/// How long a lock is held.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LockDuration {
    /// Until the running statement ends or blocks.
    Statement,
    /// Until the transaction ends. A rollback to an earlier savepoint also releases the lock of a table or row.
    Transaction,
}

/// The result of a lock request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Acquired {
    /// The owner holds the lock.
    Granted,
    /// The owner has just joined the queue.
    Queued,
    /// The owner was in the queue for this lock before and still is.
    StillQueued,
}

/// A moment that separates the locks granted before it from those granted after it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LockMark(u64);

#[derive(Debug)]
struct Grant {
    owner: TxnId,
    /// The latest mark when the owner first got the resource. A conversion does not change it.
    since: LockMark,
    statement: Option<LockMode>,
    transaction: Option<LockMode>,
}

#[derive(Debug)]
struct Request {
    owner: TxnId,
    /// The mode asked for.
    mode: LockMode,
    /// The mode the owner would then hold.
    target: LockMode,
    duration: LockDuration,
    conversion: bool,
}

#[derive(Debug, Default)]
struct Head {
    granted: Vec<Grant>,
    waiting: VecDeque<Request>,
}

#[derive(Debug, Default)]
struct Owner {
    held: Vec<Resource>,
    /// The resources in `held` for which part of the lock is released when the statement ends.
    of_statement: Vec<Resource>,
    waiting: Option<Resource>,
    /// How often each resource in `held` was requested, for locks that are counted.
    counts: HashMap<Resource, usize>,
    /// A lock granted while the owner was waiting. The owner has made no request since and may have stopped waiting.
    unseen: Option<Resource>,
}

/// All locks of the instance.
#[derive(Debug, Default)]
pub(in crate::engine) struct LockManager {
    heads: HashMap<Resource, Head>,
    owners: HashMap<TxnId, Owner>,
    woken: Vec<TxnId>,
    latest_mark: LockMark,
}

impl LockManager {
    /// Requests a lock. A request that cannot be granted is queued, and the owner's earlier wait for another lock is
    /// cancelled.
    pub(super) fn acquire(
        &mut self,
        owner: TxnId,
        resource: &Resource,
        mode: LockMode,
        duration: LockDuration,
    ) -> Acquired {
        if self.try_acquire(owner, resource, mode, duration) {
            return Acquired::Granted;
        }

        let head = self.heads.entry(resource.clone()).or_default();
        let request = head.request(owner, mode, duration);
        if head.waiting.iter().any(|other| other.owner == owner && other.target == request.target) {
            return Acquired::StillQueued;
        }

        self.cancel_wait(owner);
        self.heads.entry(resource.clone()).or_default().enqueue(request);
        self.owners.entry(owner).or_default().waiting = Some(resource.clone());
        Acquired::Queued
    }

    /// Asks for a lock without waiting; `false` if it cannot be granted now.
    pub(in crate::engine) fn try_acquire(
        &mut self,
        owner: TxnId,
        resource: &Resource,
        mode: LockMode,
        duration: LockDuration,
    ) -> bool {
        let Some(head) = self.heads.get_mut(resource) else {
            let request = Request { owner, mode, target: mode, duration, conversion: false };
            self.heads.entry(resource.clone()).or_default().grant(&request, self.latest_mark);
            self.note_grant(resource, &request, true);
            return true;
        };

        let request = head.request(owner, mode, duration);
        if !head.can_grant(&request) {
            return false;
        }

        let queued = head.waiting.iter().position(|other| other.owner == owner);
        queued.map(|place| head.waiting.remove(place));
        let new = head.grant(&request, self.latest_mark);
        self.note_grant(resource, &request, new);
        if queued.is_some() {
            self.owners.entry(owner).or_default().waiting = None;
            self.serve(resource);
        }
        true
    }

    /// Makes an owner hold a lock on its own resource, because another owner is about to wait for it.
    pub(in crate::engine) fn impose(&mut self, owner: TxnId, resource: &Resource) {
        let unseen = self.owners.get(&owner).and_then(|entry| entry.unseen.clone());
        self.try_acquire(owner, resource, LockMode::X, LockDuration::Transaction);
        self.owners.entry(owner).or_default().unseen = unseen;
    }

    /// Whether another owner holds or waits for the resource.
    pub(in crate::engine) fn is_contended(&self, owner: TxnId, resource: &Resource) -> bool {
        self.heads.get(resource).is_some_and(|head| {
            head.granted.iter().any(|grant| grant.owner != owner)
                || head.waiting.iter().any(|request| request.owner != owner)
        })
    }

    /// The mode in which an owner holds a resource.
    pub(in crate::engine) fn held(&self, owner: TxnId, resource: &Resource) -> Option<LockMode> {
        self.heads.get(resource)?.grant_of(owner).map(Grant::mode)
    }

    /// What the owner waits for.
    pub(in crate::engine) fn waits_for(&self, owner: TxnId) -> Option<&Resource> {
        self.owners.get(&owner)?.waiting.as_ref()
    }

    /// Removes the owner's request from its queue, or releases a lock that was granted during the wait and has not been
    /// used.
    pub(in crate::engine) fn cancel_wait(&mut self, owner: TxnId) {
        let Some(entry) = self.owners.get_mut(&owner) else { return };
        let unseen = entry.unseen.take();
        if let Some(resource) = &unseen {
            forget(&mut entry.held, resource);
            forget(&mut entry.of_statement, resource);
        }
        for resource in [entry.waiting.take(), unseen.clone()].into_iter().flatten() {
            let Some(head) = self.heads.get_mut(&resource) else { continue };
            head.waiting.retain(|request| request.owner != owner);
            head.granted.retain(|grant| grant.owner != owner || unseen.as_ref() != Some(&resource));
            self.serve(&resource);
        }
    }

    /// Releases the locks that the owner holds only for the running statement.
    pub(super) fn release_statement(&mut self, owner: TxnId) {
        let Some(entry) = self.owners.get_mut(&owner) else { return };
        for resource in std::mem::take(&mut entry.of_statement) {
            let Some(head) = self.heads.get_mut(&resource) else { continue };
            if head.end_statement_part(owner) {
                let entry = self.owners.entry(owner).or_default();
                forget(&mut entry.held, &resource);
            }
            self.serve(&resource);
        }
    }

    /// Releases all of the owner's locks and cancels its wait.
    pub(super) fn release_all(&mut self, owner: TxnId) {
        self.cancel_wait(owner);
        let Some(entry) = self.owners.remove(&owner) else { return };
        self.release(owner, entry.held);
    }

    /// Marks this moment for [`release_since`](LockManager::release_since).
    pub(super) fn mark(&mut self) -> LockMark {
        self.latest_mark.0 += 1;
        self.latest_mark
    }

    /// Releases the selected resources that the owner first locked after the mark. A resource that it locked earlier
    /// keeps its present mode.
    pub(super) fn release_since(
        &mut self,
        owner: TxnId,
        mark: LockMark,
        is_selected: impl Fn(&Resource) -> bool,
    ) {
        let Some(entry) = self.owners.get_mut(&owner) else { return };
        let is_later = |resource: &Resource| {
            let grant = self.heads.get(resource).and_then(|head| head.grant_of(owner));
            grant.is_some_and(|grant| grant.since >= mark)
        };
        let released =
            entry.held.extract_if(.., |resource| is_selected(resource) && is_later(resource)).collect();
        self.release(owner, released);
    }

    fn release(&mut self, owner: TxnId, resources: Vec<Resource>) {
        for resource in resources {
            if let Some(head) = self.heads.get_mut(&resource) {
                head.granted.retain(|grant| grant.owner != owner);
            }
            self.serve(&resource);
        }
    }

    /// Counts one more request for a lock that the owner holds.
    pub(in crate::engine) fn count(&mut self, owner: TxnId, resource: &Resource) {
        let entry = self.owners.entry(owner).or_default();
        *entry.counts.entry(resource.clone()).or_default() += 1;
    }

    /// Releases one counted request. The last one releases the lock. Returns `false` if none was counted.
    pub(super) fn give_up(&mut self, owner: TxnId, resource: &Resource) -> bool {
        let Some(entry) = self.owners.get_mut(&owner) else { return false };
        let Some(count) = entry.counts.get_mut(resource) else { return false };
        *count -= 1;
        if *count > 0 {
            return true;
        }
        entry.counts.remove(resource);
        forget(&mut entry.held, resource);
        if let Some(head) = self.heads.get_mut(resource) {
            head.granted.retain(|grant| grant.owner != owner);
        }
        self.serve(resource);
        true
    }

    /// Transfers a lock to another owner, which must hold no lock on the resource.
    pub(super) fn hand_over(&mut self, from: TxnId, to: TxnId, resource: &Resource) {
        let grant = self.heads.get_mut(resource).into_iter().flat_map(|head| head.granted.iter_mut());
        grant.into_iter().filter(|grant| grant.owner == from).for_each(|grant| grant.owner = to);
        if let Some(entry) = self.owners.get_mut(&from) {
            forget(&mut entry.held, resource);
        }
        self.owners.entry(to).or_default().held.push(resource.clone());
    }

    /// Whether a lock could be granted now.
    pub(super) fn could_acquire(&self, owner: TxnId, resource: &Resource, mode: LockMode) -> bool {
        self.heads
            .get(resource)
            .is_none_or(|head| head.can_grant(&head.request(owner, mode, LockDuration::Transaction)))
    }

    /// Owners whose wait has ended by a grant since the last call, in order.
    pub(super) fn take_woken(&mut self) -> Vec<TxnId> {
        std::mem::take(&mut self.woken)
    }

    /// The cycle of waiting owners that includes `owner`; empty if its wait closes no cycle.
    pub(super) fn cycle_of(&self, owner: TxnId) -> Vec<TxnId> {
        cycle::find(owner, |waiting| self.blockers(waiting))
    }

    /// Every lock held or waited for: owner, resource, mode, whether it is held. In order of owner and
    /// resource.
    pub(in crate::engine) fn list(&self) -> Vec<(TxnId, Resource, LockMode, bool)> {
        let mut list = Vec::new();
        for (resource, head) in &self.heads {
            list.extend(head.granted.iter().map(|it| (it.owner, resource.clone(), it.mode(), true)));
            list.extend(head.waiting.iter().map(|it| (it.owner, resource.clone(), it.target, false)));
        }
        list.sort();
        list
    }

    /// The owners that block a waiting owner: holders of incompatible modes, and all owners ahead of it in the queue.
    fn blockers(&self, owner: TxnId) -> Vec<TxnId> {
        let head = self.waits_for(owner).and_then(|resource| self.heads.get(resource));
        head.map_or_else(Vec::new, |head| head.blockers(owner))
    }

    fn note_grant(&mut self, resource: &Resource, request: &Request, new: bool) {
        let entry = self.owners.entry(request.owner).or_default();
        entry.unseen = None;
        if new {
            entry.held.push(resource.clone());
        }
        if request.duration == LockDuration::Statement && !entry.of_statement.contains(resource) {
            entry.of_statement.push(resource.clone());
        }
    }

    /// Grants as many waiting requests as possible, from the front. Removes a resource with no holders or waiters.
    fn serve(&mut self, resource: &Resource) {
        while let Some(request) = self.heads.get_mut(resource).and_then(Head::pop_grantable) {
            let new = self.heads.entry(resource.clone()).or_default().grant(&request, self.latest_mark);
            self.note_grant(resource, &request, new);
            let entry = self.owners.entry(request.owner).or_default();
            entry.waiting = None;
            entry.unseen = new.then(|| resource.clone());
            self.woken.push(request.owner);
        }
        if self.heads.get(resource).is_some_and(|head| head.granted.is_empty() && head.waiting.is_empty()) {
            self.heads.remove(resource);
        }
    }
}

/// Removes a resource from a list. It searches from the end, because locks released early were usually added last.
fn forget(list: &mut Vec<Resource>, resource: &Resource) {
    if let Some(place) = list.iter().rposition(|held| held == resource) {
        list.swap_remove(place);
    }
}

impl Grant {
    fn mode(&self) -> LockMode {
        match (self.statement, self.transaction) {
            (Some(one), Some(other)) => one.join(other),
            (one, other) => one.or(other).expect("a grant without any part is removed"),
        }
    }

    fn part(&mut self, duration: LockDuration) -> &mut Option<LockMode> {
        match duration {
            LockDuration::Statement => &mut self.statement,
            LockDuration::Transaction => &mut self.transaction,
        }
    }
}

impl Head {
    fn grant_of(&self, owner: TxnId) -> Option<&Grant> {
        self.granted.iter().find(|grant| grant.owner == owner)
    }

    fn request(&self, owner: TxnId, mode: LockMode, duration: LockDuration) -> Request {
        let held = self.grant_of(owner).map(Grant::mode);
        let target = held.map_or(mode, |held| held.join(mode));
        Request { owner, mode, target, duration, conversion: held.is_some() }
    }

    fn can_grant(&self, request: &Request) -> bool {
        if self.grant_of(request.owner).is_some_and(|grant| grant.mode() == request.target) {
            return true;
        }
        let before = self.waiting.iter().take_while(|other| other.owner != request.owner);
        let overtakes = before.into_iter().any(|other| !request.conversion || other.conversion);
        !overtakes && self.is_compatible(request)
    }

    fn is_compatible(&self, request: &Request) -> bool {
        let mut others = self.granted.iter().filter(|grant| grant.owner != request.owner);
        others.all(|grant| grant.mode().is_compatible(request.target))
    }

    /// Adds the request to what its owner holds; `true` if it held nothing here before.
    fn grant(&mut self, request: &Request, since: LockMark) -> bool {
        let place = self.granted.iter().position(|grant| grant.owner == request.owner);
        let index = place.unwrap_or_else(|| {
            self.granted.push(Grant { owner: request.owner, since, statement: None, transaction: None });
            self.granted.len() - 1
        });
        let part = self.granted[index].part(request.duration);
        *part = Some(part.map_or(request.mode, |held| held.join(request.mode)));
        place.is_none()
    }

    /// Queues a request. Conversions go before all other requests, and each kind is in order of arrival.
    fn enqueue(&mut self, request: Request) {
        let conversions = self.waiting.iter().take_while(|other| other.conversion).count();
        let place = if request.conversion { conversions } else { self.waiting.len() };
        self.waiting.insert(place, request);
    }

    fn pop_grantable(&mut self) -> Option<Request> {
        let front = self.waiting.front()?;
        // What the owner holds may have shrunk since it asked, so the target is worked out again.
        let request = self.request(front.owner, front.mode, front.duration);
        if !self.is_compatible(&request) {
            return None;
        }
        self.waiting.pop_front();
        Some(request)
    }

    /// `true` if the owner holds nothing here any more.
    fn end_statement_part(&mut self, owner: TxnId) -> bool {
        let Some(place) = self.granted.iter().position(|grant| grant.owner == owner) else { return false };
        self.granted[place].statement = None;
        let ended = self.granted[place].transaction.is_none();
        if ended {
            self.granted.remove(place);
        }
        ended
    }

    fn blockers(&self, owner: TxnId) -> Vec<TxnId> {
        let Some(place) = self.waiting.iter().position(|request| request.owner == owner) else {
            return Vec::new();
        };
        let target = self.waiting[place].target;
        let holders = self.granted.iter().filter(|it| it.owner != owner && !it.mode().is_compatible(target));
        let before = self.waiting.iter().take(place).map(|request| request.owner);
        holders.map(|grant| grant.owner).chain(before).collect()
    }
}

#[cfg(test)]
mod tests;
