//! `symphony record`: downloads each node's recording of the election into one file, for `symphony replay`.

use std::{collections::BTreeMap, fmt::Write as _, fs::File, io::Write as _, path::Path, process::ExitCode};

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use serde_json::json;
use symphony_cluster::operate::{ACTION_TIMEOUT, ClusterReport, NodeRecording};
use symphony_config::Sources;

use super::{
    manager::{RequestError, explain, print_response},
    node_target::NodeTarget,
    status,
};
use crate::output::{self, one_line};

/// The format of the file. Each part of a node's recording has a format of its own.
pub(super) const FORMAT: u64 = 1;

/// The content of the file.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct RecordFile {
    format: Option<u64>,
    pub(super) nodes: Vec<NodeRecording>,
    /// The members without a recording, and why.
    pub(super) missing: BTreeMap<u16, String>,
}

pub(super) fn run(node: &NodeTarget, out: &Path, sources: &Sources) -> ExitCode {
    node.session(sources, async |client, url| {
        let report: ClusterReport =
            client.get_json(url, "/v1/cluster", status::TIMEOUT).await.map_err(RequestError::at(url))?;
        let download =
            async |id| (id, client.get_json(url, &format!("/v1/cluster/nodes/{id}/recording"), ACTION_TIMEOUT).await);
        let mut file = RecordFile { format: Some(FORMAT), ..RecordFile::default() };
        for (id, response) in join_all(report.members.iter().map(|member| download(member.id))).await {
            match response {
                Ok(recording) => file.nodes.push(recording),
                Err(error) if id == report.node => return Err(RequestError::at(url)(error)),
                Err(error) => drop(file.missing.insert(id, explain(&error))),
            }
        }
        let content = serde_json::to_vec(&file)?;
        let name = out.display().to_string();
        // An earlier recording may be the only evidence of a failover.
        if let Err(error) = File::create_new(out).and_then(|mut out| out.write_all(&content)) {
            return Ok(output::fail(format_args!("cannot write {name}: {error}; choose another --out")));
        }
        let ids: Vec<_> = file.nodes.iter().map(|recording| recording.node).collect();
        let summary = json!({ "file": name, "bytes": content.len(), "nodes": ids, "missing": file.missing });
        print_response(node.json, &summary, |_| {
            let recorded = ids.len();
            let all = report.members.len();
            let size = content.len().div_ceil(1000);
            format!(
                "{}Recorded {recorded} of {all} nodes, {size} kB. Next: symphony replay {name}\n",
                missing_text(&file.missing)
            )
        })
    })
}

pub(super) fn missing_text(missing: &BTreeMap<u16, String>) -> String {
    let mut text = String::new();
    for (id, why) in missing {
        let _ = writeln!(text, "Node {id} is not in the recording: {}", one_line(why));
    }
    text
}
