//! The durations and statuses of the API's requests since pcsd started.

use super::scrape::Scrape;
use crate::http::v1::route::Route;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::metrics::{counter::Counter, family::Family};
use std::time::Duration;

pub struct Requests {
    /// By method and route.
    durations: Family<[(&'static str, &'static str); 2], Histogram>,
    /// By HTTP status.
    responses: Family<[(&'static str, u16); 1], Counter>,
}

impl Default for Requests {
    fn default() -> Requests {
        // Ten buckets, from 0.25 ms to about a minute.
        let histogram: fn() -> Histogram = || Histogram::new(exponential_buckets(0.00025, 4.0, 10));
        Requests { durations: Family::new_with_constructor(histogram), responses: Family::default() }
    }
}

impl Requests {
    pub fn observe(&self, route: &'static Route, status: u16, duration: Duration) {
        // A histogram for each command would be thousands of series.
        let path = if route.path.starts_with("/v1/commands/") { "/v1/commands/{name}" } else { &route.path };
        self.durations
            .get_or_create(&[("method", route.method.as_str()), ("route", path)])
            .observe(duration.as_secs_f64());
        self.responses.get_or_create(&[("code", status)]).inc();
    }

    pub(super) fn add_to(&self, scrape: &mut Scrape) {
        scrape.register(
            "rhapsody_api_request_duration_seconds",
            "Time until the response begins",
            self.durations.clone(),
        );
        scrape.register("rhapsody_api_responses", "Responses by HTTP status", self.responses.clone());
    }
}
