//! Serves KEDA's requests. Each request about a ScaledObject becomes a query about its queue.

use super::metadata::{self, Wanted};
use super::protocol::external_scaler_server::ExternalScaler;
use super::protocol::{
    GetMetricSpecResponse, GetMetricsRequest, GetMetricsResponse, IsActiveResponse, MetricSpec, MetricValue,
    ScaledObjectRef,
};
use super::watcher::{Question, Seen};
use crate::activator::text::errors;
use crate::client::{Error, ErrorKind, Visible};
use futures_util::Stream;
use std::pin::Pin;
use tokio::sync::{mpsc, oneshot};
use tonic::{Request, Response, Status};

/// Name of the only metric.
const METRIC: &str = "messages";

/// The service.
#[derive(Debug)]
pub(super) struct Scaler {
    pub(super) questions: mpsc::Sender<Question>,
}

impl Scaler {
    /// Returns the state of the queue and the activation threshold.
    async fn look(&self, object: &ScaledObjectRef) -> Result<(Seen, u64), Status> {
        let Wanted { queue, activation_threshold: threshold, .. } = wanted(object)?;
        let (answer, answered) = oneshot::channel();
        let gone = || Status::unavailable("the scaler is stopping");
        self.questions.send(Question { queue, threshold, answer }).await.map_err(|_| gone())?;
        let seen = answered.await.map_err(|_| gone())?.map_err(|error| status(&error))?;
        Ok((seen, threshold))
    }
}

fn wanted(object: &ScaledObjectRef) -> Result<Wanted, Status> {
    metadata::read(&object.scaler_metadata).map_err(Status::invalid_argument)
}

fn status(error: &Error) -> Status {
    let text = errors::chain(error);
    match error.kind() {
        ErrorKind::ObjectMissing => Status::not_found(text),
        ErrorKind::PermissionDenied | ErrorKind::LoginFailed => Status::permission_denied(text),
        _ if error.is_retryable() || error.is_connection_lost() => Status::unavailable(text),
        _ => Status::failed_precondition(text),
    }
}

#[tonic::async_trait]
impl ExternalScaler for Scaler {
    type StreamIsActiveStream = Pin<Box<dyn Stream<Item = Result<IsActiveResponse, Status>> + Send>>;

    async fn is_active(
        &self,
        request: Request<ScaledObjectRef>,
    ) -> Result<Response<IsActiveResponse>, Status> {
        let (seen, threshold) = self.look(request.get_ref()).await?;
        let result = *seen.messages.borrow() > threshold;
        Ok(Response::new(IsActiveResponse { result }))
    }

    /// Streams the current state, then every change. The stream ends when the queue is no longer polled, so that KEDA
    /// asks again and gets the error.
    async fn stream_is_active(
        &self,
        request: Request<ScaledObjectRef>,
    ) -> Result<Response<Self::StreamIsActiveStream>, Status> {
        let (seen, threshold) = self.look(request.get_ref()).await?;
        let states =
            futures_util::stream::unfold((seen.messages, None), move |(mut messages, last)| async move {
                let result =
                    *messages.wait_for(|count| Some(*count > threshold) != last).await.ok()? > threshold;
                Some((Ok(IsActiveResponse { result }), (messages, Some(result))))
            });
        Ok(Response::new(Box::pin(states)))
    }

    async fn get_metric_spec(
        &self,
        request: Request<ScaledObjectRef>,
    ) -> Result<Response<GetMetricSpecResponse>, Status> {
        let target_size = wanted(request.get_ref())?.messages_per_replica;
        let ScaledObjectRef { name, namespace, scaler_metadata } = request.get_ref();
        for key in metadata::unknown_keys(scaler_metadata) {
            tracing::warn!(target: "scaler", "ignoring the unknown metadata key {key:?} of {namespace:?}/{name:?}");
        }
        let spec = MetricSpec {
            metric_name: METRIC.to_owned(),
            target_size,
            // The value is small enough for a float to represent it exactly.
            target_size_float: target_size as f64,
        };
        Ok(Response::new(GetMetricSpecResponse { metric_specs: vec![spec] }))
    }

    async fn get_metrics(
        &self,
        request: Request<GetMetricsRequest>,
    ) -> Result<Response<GetMetricsResponse>, Status> {
        let request = request.into_inner();
        let object =
            request.scaled_object_ref.ok_or_else(|| Status::invalid_argument("no ScaledObject is named"))?;
        let depth = match self.look(&object).await?.0.depth {
            Visible::Known(depth) => depth,
            Visible::Hidden(right) => {
                let text = format!("the login lacks {right}, which is needed to count the waiting messages");
                return Err(Status::permission_denied(text));
            }
        };
        let value = MetricValue {
            metric_name: request.metric_name,
            metric_value: i64::try_from(depth).unwrap_or(i64::MAX),
            metric_value_float: depth as f64,
        };
        Ok(Response::new(GetMetricsResponse { metric_values: vec![value] }))
    }
}
