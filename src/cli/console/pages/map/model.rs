//! The nodes and edges of the map.

use std::collections::{BTreeMap, HashMap, HashSet};

use super::super::{applications, queue, watches};
use crate::cli::console::problems::{Health, WatchHealth};
use crate::cli::console::visit::Visit;
use crate::client::counted;

#[derive(Clone, Copy)]
pub(super) enum Kind {
    Service,
    /// A service that is not in this database.
    Remote,
    Watch,
    Application,
}

impl Kind {
    /// Its class in the stylesheet.
    pub(super) fn class(self) -> &'static str {
        match self {
            Self::Service => "service",
            Self::Remote => "remote",
            Self::Watch => "watch",
            Self::Application => "application",
        }
    }
}

#[derive(Clone)]
pub(super) struct Node {
    pub(super) kind: Kind,
    pub(super) name: String,
    pub(super) caption: String,
    pub(super) address: String,
    pub(super) health: Health,
    /// The messages in its queue.
    pub(super) waiting: i64,
}

#[derive(Clone, Default)]
pub(super) struct Edge {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) description: String,
    pub(super) address: String,
    pub(super) health: Health,
    /// The messages that wait to be sent along it.
    pub(super) waiting: i64,
}

#[derive(Default)]
pub(super) struct Map {
    pub(super) nodes: Vec<Node>,
    pub(super) edges: Vec<Edge>,
}

/// The traffic from one service to another.
#[derive(Default)]
struct Traffic {
    /// As seen from the initiator and from the target. A local conversation counts on both sides.
    conversations: [i64; 2],
    waiting: i64,
    problem: Option<String>,
}

impl Map {
    pub(super) fn of(visit: &Visit) -> Self {
        let mut map = Self::default();
        let mut services = map.add_services(visit);
        map.add_traffic(visit, &mut services);
        map.add_watches(visit, &services);
        map.add_applications(visit, &services);
        map
    }

    /// Adds each watch, with an edge to its own service and to those of its subscribers.
    fn add_watches(&mut self, visit: &Visit, services: &HashMap<&str, usize>) {
        let seen = visit.seen();
        for watch in seen.watches.iter().flatten() {
            let address = watches::address(visit, &watch.name);
            let WatchHealth { health, state } = seen.health_of_watch(watch);
            let name = watch.table.clone();
            let caption = format!("watch {}", watch.name);
            let from = self.add(Node {
                kind: Kind::Watch,
                name,
                caption,
                address: address.clone(),
                health,
                waiting: 0,
            });
            for backlog in
                std::iter::once(&watch.backlog).chain(watch.subscribers.iter().map(|it| &it.backlog))
            {
                let Some(&to) = backlog.service.as_deref().and_then(|it| services.get(it)) else { continue };
                let description = state.to_owned();
                let address = address.clone();
                self.edges.push(Edge {
                    from,
                    to,
                    description,
                    address,
                    health,
                    waiting: backlog.waiting.unwrap_or(0),
                });
            }
        }
    }

    /// Adds each application, with an edge from every service of its queue.
    fn add_applications(&mut self, visit: &Visit, services: &HashMap<&str, usize>) {
        let seen = visit.seen();
        let Some(status) = visit.polled.status() else { return };
        for app in &status.apps {
            let Some(queue) = seen.queue_of_application(&app.queue) else { continue };
            let (health, state) = applications::state(visit, status, app);
            let address = applications::address(visit, app);
            let name = app.name.clone();
            let caption = format!("application, {}", state.to_lowercase());
            let to = self.add(Node {
                kind: Kind::Application,
                name,
                caption,
                address: address.clone(),
                health,
                waiting: 0,
            });
            for from in queue.services.iter().filter_map(|service| services.get(service.as_str())) {
                let description = "handles its messages".to_owned();
                let address = address.clone();
                self.edges.push(Edge { from: *from, to, description, address, ..Edge::default() });
            }
        }
    }

    fn add(&mut self, node: Node) -> usize {
        self.nodes.push(node);
        self.nodes.len() - 1
    }

    /// Adds the services of this database, those with problems first, and returns their indexes by name.
    fn add_services<'a>(&mut self, visit: &'a Visit) -> HashMap<&'a str, usize> {
        let seen = visit.seen();
        let mut indexes = HashMap::new();
        for queue in seen.queues.iter().filter(|queue| !queue.is_internal) {
            for service in &queue.services {
                let name = service.clone();
                let caption = queue.label.clone();
                let address = queue::address(visit, queue);
                let health = queue.health;
                let waiting = queue.row.messages.unwrap_or(0);
                indexes.insert(
                    service.as_str(),
                    self.add(Node { kind: Kind::Service, name, caption, address, health, waiting }),
                );
            }
        }
        indexes
    }

    /// Adds an edge for each pair of services with conversations or waiting messages.
    fn add_traffic<'a>(&mut self, visit: &'a Visit, services: &mut HashMap<&'a str, usize>) {
        let seen = visit.seen();
        let local: HashSet<&str> =
            seen.snapshot.services.iter().map(|service| service.name.as_str()).collect();

        let mut pairs: BTreeMap<(&str, &str), Traffic> = BTreeMap::new();
        for row in &seen.dialogs {
            pairs.entry((&row.from, &row.to)).or_default().conversations
                [usize::from(row.side == "target")] += row.count;
        }
        for row in &seen.outbox {
            let traffic = pairs.entry((&row.from, &row.to)).or_default();
            traffic.waiting += row.messages;
            if !row.status.trim().is_empty() {
                traffic.problem = Some(row.reason.map_or_else(|| row.status.clone(), str::to_owned));
            }
        }

        // The pump and the server have services of their own, which are not on the map.
        let is_hidden = |name: &str| {
            local.contains(name) && !services.contains_key(name) || name.starts_with(SERVER_SERVICES)
        };
        pairs.retain(|(from, to), _| from != to && !is_hidden(from) && !is_hidden(to));

        for ((from, to), traffic) in pairs {
            let own = [from, to].iter().find_map(|name| services.get(name).filter(|_| local.contains(name)));
            let anchor = if traffic.waiting > 0 { "#waiting" } else { "#conversations" };
            let address =
                own.map_or_else(|| visit.to("/"), |index| self.nodes[*index].address.clone()) + anchor;
            let [from, to] = [from, to].map(|name| {
                let caption = "not in this database".to_owned();
                let address = address.clone();
                let remote = Node {
                    kind: Kind::Remote,
                    name: name.to_owned(),
                    caption,
                    address,
                    health: Health::Good,
                    waiting: 0,
                };
                *services.entry(name).or_insert_with(|| self.add(remote))
            });

            let health = if traffic.problem.is_some() { Health::Stuck } else { Health::Good };
            let [begun, accepted] = traffic.conversations;
            let description = traffic.problem.unwrap_or_else(|| counted(begun.max(accepted), "conversation"));
            self.edges.push(Edge { from, to, description, address, health, waiting: traffic.waiting });
        }
    }

    /// Separates the nodes that have edges from those without. With a search text in lower case, only matching
    /// nodes and their neighbours are kept.
    pub(super) fn split(&self, search: &str) -> (Self, Vec<Node>) {
        let matches = |index: usize| {
            [&self.nodes[index].name, &self.nodes[index].caption]
                .iter()
                .any(|text| text.to_lowercase().contains(search))
        };

        let edges = self.edges.iter().filter(|edge| matches(edge.from) || matches(edge.to));
        let connected: HashSet<usize> = edges.flat_map(|edge| [edge.from, edge.to]).collect();
        let (mut kept, others): (Vec<usize>, Vec<usize>) =
            (0..self.nodes.len()).partition(|index| connected.contains(index));

        let stuck: HashSet<usize> = self
            .edges
            .iter()
            .filter(|edge| edge.health == Health::Stuck)
            .flat_map(|edge| [edge.from, edge.to])
            .collect();
        kept.sort_by_key(
            |index| if stuck.contains(index) { Health::Stuck } else { self.nodes[*index].health },
        );

        (
            self.with_nodes(&kept),
            others
                .into_iter()
                .filter(|index| matches(*index))
                .map(|index| self.nodes[index].clone())
                .collect(),
        )
    }

    pub(super) fn first(&self, count: usize) -> Self {
        self.with_nodes(&(0..count.min(self.nodes.len())).collect::<Vec<_>>())
    }

    fn with_nodes(&self, kept: &[usize]) -> Self {
        let indexes: HashMap<usize, usize> = kept.iter().copied().zip(0..).collect();
        let edge = |edge: &Edge| {
            Some(Edge { from: *indexes.get(&edge.from)?, to: *indexes.get(&edge.to)?, ..edge.clone() })
        };
        Self {
            nodes: kept.iter().map(|index| self.nodes[*index].clone()).collect(),
            edges: self.edges.iter().filter_map(edge).collect(),
        }
    }
}

/// The name prefix of SQL Server's own services.
const SERVER_SERVICES: &str = "http://schemas.microsoft.com/SQL/";
