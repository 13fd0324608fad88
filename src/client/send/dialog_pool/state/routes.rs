//! The routes that a pool sends to, and which of them are least recently used. No I/O.

use std::sync::Arc;

use tokio::sync::OnceCell;

use crate::client::runtime::HashMap;
use crate::client::send::dialog_pool::destination::Route;

#[derive(Debug, Default)]
pub(crate) struct UsedRoutes {
    routes: HashMap<Route, UsedRoute>,
    /// Counts the uses of all routes.
    uses: u64,
    has_forgotten: bool,
    /// How many routes were forgotten although their messages were not known to be delivered.
    pub(crate) unconfirmed: u64,
}

#[derive(Debug)]
struct UsedRoute {
    /// The destination hash in the group ids of its slots.
    destination: u32,
    /// The value of the `uses` counter at its last use.
    last_use: u64,
    /// Whether it was used since it was last closed.
    is_active: bool,
    /// Set once the catalog has been scanned for its dialogs.
    scanned: Arc<OnceCell<()>>,
}

impl UsedRoutes {
    /// Records a use of a route that has been scanned, and returns its destination hash.
    pub(crate) fn reuse(&mut self, route: &Route) -> Option<u32> {
        let known = self.routes.get_mut(route).filter(|known| known.scanned.initialized())?;
        self.uses += 1;
        (known.last_use, known.is_active) = (self.uses, true);
        Some(known.destination)
    }

    /// Records a use of any route, and returns the cell that its first users wait for.
    pub(crate) fn add(&mut self, route: &Route, destination: u32) -> Arc<OnceCell<()>> {
        self.uses += 1;
        let scanned = self.routes.get(route).map_or_else(Arc::default, |known| Arc::clone(&known.scanned));
        let used =
            UsedRoute { destination, last_use: self.uses, is_active: true, scanned: Arc::clone(&scanned) };
        self.routes.insert(route.clone(), used);
        scanned
    }

    /// One route or all, each with its destination hash.
    pub(crate) fn select(&self, only: Option<&Route>) -> Vec<(Route, u32)> {
        let wanted = self.routes.iter().filter(|(route, _)| only.is_none_or(|only| only == *route));
        wanted.map(|(route, known)| (route.clone(), known.destination)).collect()
    }

    pub(crate) fn deactivate(&mut self, route: &Route) {
        self.routes.get_mut(route).into_iter().for_each(|known| known.is_active = false);
    }

    /// Whether any active route has this hash.
    pub(crate) fn is_active(&self, destination: u32) -> bool {
        self.routes.values().any(|known| known.is_active && known.destination == destination)
    }

    pub(crate) fn len(&self) -> usize {
        self.routes.len()
    }

    /// The least recently used routes beyond the first `limit`. They count as used now, so that a route that cannot
    /// be forgotten does not keep the others from their turn. Each comes with the number of that use.
    pub(crate) fn take_surplus(&mut self, limit: usize) -> Vec<(Route, u64)> {
        let surplus = self.routes.len().saturating_sub(limit);
        let mut oldest: Vec<_> = self.routes.iter_mut().collect();
        if surplus < oldest.len() {
            oldest.select_nth_unstable_by_key(surplus, |(_, known)| known.last_use);
        }
        let take = |(route, known): (&Route, &mut UsedRoute)| {
            self.uses += 1;
            known.last_use = self.uses;
            (route.clone(), self.uses)
        };
        oldest.into_iter().take(surplus).map(take).collect()
    }

    pub(crate) fn is_unused_since(&self, route: &Route, last_use: u64) -> bool {
        self.routes.get(route).is_some_and(|known| known.last_use == last_use)
    }

    /// Removes a route, and returns its destination hash.
    pub(crate) fn forget(&mut self, route: &Route) -> Option<u32> {
        self.has_forgotten = true;
        self.routes.remove(route).map(|known| known.destination)
    }

    pub(crate) fn has_forgotten(&self) -> bool {
        self.has_forgotten
    }
}
