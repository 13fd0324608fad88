//! The request `restart`, which replaces processes only if their successors can start.

use super::reload_handle::Reloaded;
use super::server::ControlServer;
use crate::activator::supervisor::FeedEvent;
use crate::activator::tasks::blocking::blocking;
use crate::client::counted;

impl ControlServer {
    /// Without a name it replaces only feeds, because a signal can interrupt any other program.
    pub(super) async fn restart(&self, app: Option<String>) -> Result<String, String> {
        // A deployment may have saved the file a moment ago, and the change can rename an application or change its kind.
        let rejection = match self.reload.reload_if_from_file().await.map(|report| report.outcome) {
            Some(Reloaded::Refused(errors)) => Some(errors.join("; ")),
            _ => None,
        };
        let with_rejection = |answer: String| match &rejection {
            Some(errors) => {
                format!("{answer}\nthe configuration was rejected, so the previous one is used: {errors}")
            }
            None => answer,
        };

        let feeds = self.board.feed_names();
        let Some(app) = app else { return self.restart_all_feeds(feeds).await.map(with_rejection) };
        if feeds.contains(&app) {
            // The reload that accepts the file replaces a feed's handlers again, so they cannot stay on an old release.
            return self.restart_feeds(app).await.map(with_rejection);
        }
        if self.board.is_http(&app) {
            return Err(format!("{app} has kind = \"http\", so it has no process to replace"));
        }

        if let Some(errors) = rejection {
            return Err(format!("{app} was not restarted, because the configuration was rejected: {errors}"));
        }
        self.known(&app)?;
        self.restart_readers(app).await
    }

    /// Fails if the application would launch a program that cannot start.
    async fn check_program(&self, name: &str) -> Result<(), String> {
        let app = self.configs.borrow().applications.iter().find(|app| app.name == name).cloned();
        let Some(app) = app.filter(|app| app.enabled && !self.board.handlers(name).paused) else {
            return Ok(());
        };

        let find_obstacle = self.find_obstacle;
        match blocking(move || find_obstacle(&app)).await {
            Some(obstacle) => Err(format!("{name} was not restarted: {obstacle}")),
            None => Ok(()),
        }
    }

    /// A feed that cannot be restarted fails the request, but does not hold back the others.
    async fn restart_all_feeds(&self, feeds: Vec<String>) -> Result<String, String> {
        let mut others = self.board.app_names();
        others.retain(|app| !feeds.contains(app) && !self.board.is_http(app));
        let skipped = (!others.is_empty()).then(|| {
            format!(
                "skipped {}: a restart can interrupt a program that receives by itself, so it needs the application's name",
                others.join(", ")
            )
        });

        if feeds.is_empty() {
            let reason = "no application has kind = \"feed\"";
            return Err(skipped.map_or_else(|| reason.to_owned(), |skipped| format!("{reason}; {skipped}")));
        }

        let mut errors = Vec::new();
        let mut lines = Vec::new();
        for app in feeds {
            match self.restart_feeds(app).await {
                Ok(line) => lines.push(line),
                Err(error) => errors.push(error),
            }
        }
        lines.extend(skipped);

        if errors.is_empty() { Ok(lines.join("\n")) } else { Err([errors, lines].concat().join("; ")) }
    }

    /// Returns the line that describes the restart of an application whose processes receive by themselves.
    async fn restart_readers(&self, app: String) -> Result<String, String> {
        self.check_program(&app).await?;

        let handlers = self.board.handlers(&app);
        let running = counted(handlers.running, "handler");
        let risk = "this interrupts a program that does not catch the signal";
        let line = if handlers.running == 0 {
            nothing_to_replace(&app)
        } else if !self.board.is_enabled(&app) {
            format!("{app}: stopping {running}, and starting none while the application is disabled; {risk}")
        } else if handlers.paused {
            format!("{app}: stopping {running}, and starting none until you resume the application; {risk}")
        } else {
            format!("{app}: stopping and replacing {running}; {risk}")
        };

        tracing::info!(target: "activator", app, "restart of {line}");
        self.act(FeedEvent::Restart { app }).await?;
        Ok(line)
    }

    /// Returns the line that describes the restart.
    async fn restart_feeds(&self, app: String) -> Result<String, String> {
        let caution = "if the feed's settings have just changed, the reload has already stopped its handlers";
        self.check_program(&app).await.map_err(|error| format!("{error}; {caution}"))?;

        let hanging = self.board.hanging_feeds(&app);
        let mut line = match self.board.handlers(&app).running {
            0 => nothing_to_replace(&app),
            running => {
                format!("{app}: replacing {} after any message in flight", counted(running, "handler"))
            }
        };
        if !hanging.is_empty() {
            line += &format!("; killing {} after stop_grace", counted(hanging.len(), "hanging handler"));
        }

        tracing::info!(target: "activator", app, "restart of {line}");
        self.act(FeedEvent::Restart { app }).await?;
        for launch in hanging {
            self.act(FeedEvent::RestartHanging { launch }).await?;
        }
        Ok(line)
    }
}

fn nothing_to_replace(app: &str) -> String {
    format!("{app}: no handler is running; the next one starts with the current program")
}
