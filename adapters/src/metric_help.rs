//! The `# HELP` lines of this crate's metrics. `docs/metrics.md` lists the metrics with their labels.

use metrics::{describe_counter, describe_gauge, describe_histogram};

/// Describes the metrics to the recorder that is installed.
pub(crate) fn describe() {
    describe_gauge!("symphony_certificate_expiry_timestamp_seconds", "Unix time at which the certificate expires.");
    describe_counter!("symphony_http_requests_total", "HTTP requests that were answered.");
    describe_histogram!(
        "symphony_http_request_duration_seconds",
        "Time from an HTTP request to the head of its response."
    );
    describe_counter!(
        "symphony_http_connections_closed_total",
        "HTTP connections that the server closed to stay within its limits."
    );
    describe_counter!("symphony_http_host_refused_total", "Requests that were refused for an unknown host name.");
    describe_counter!(
        "symphony_unauthorized_requests_total",
        "Requests that were refused for a missing or wrong API token."
    );
    describe_gauge!("symphony_leader", "1 if the node leads, else 0.");
    describe_gauge!("symphony_term", "The latest term that the node knows.");
    describe_gauge!("symphony_state_unsaved", "1 if the node cannot save its persistent state, else 0.");
    describe_gauge!("symphony_alarm", "1 while the election has an alarm of this kind, else 0.");
    describe_gauge!("symphony_member_silent", "1 while the node misses a member, else 0.");
    describe_gauge!("symphony_redundancy_lost", "1 while a known fault could stop the next failover, else 0.");
    describe_gauge!("symphony_replacement_unfinished", "1 while the replacement of a member is overdue, else 0.");
    describe_counter!("symphony_alarms_total", "Alarms that the election has raised.");
    describe_counter!("symphony_datagrams_accepted_total", "Datagrams that were accepted.");
    describe_counter!("symphony_datagrams_refused_total", "Datagrams that were refused.");
    describe_counter!("symphony_broker_published_total", "Messages that the broker has confirmed.");
    describe_counter!("symphony_broker_delivered_total", "Deliveries to this process, including repeated ones.");
    describe_counter!("symphony_broker_rejected_total", "Messages that were moved to the dead letters.");
    describe_counter!("symphony_broker_reconnects_total", "Connections to RabbitMQ after the first one.");
}
