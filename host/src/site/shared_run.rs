//! Records a run of ordinary programs for a page or a link, without the values of `env` and `headers`.
//!
//! A browser cannot run programs, so it gets all their events. `raftbox_tools::masking` hides the values in those. The
//! *account* of a failure quotes events, so it is masked too.

use crate::Error;
use crate::cluster::Nodes;
use raftbox_event::trace::Keep;
use raftbox_event::{names, printable};
use raftbox_explain::failure::FailureAccount;
use raftbox_scenario::plan::Header;
use raftbox_tools::masking::{MaskedRun, masked};
use raftbox_tools::run_file::RunFile;
use serde_json::Value;
use std::io::{self, Write};

/// The account of a failure, and the same as JSON for the page.
pub(crate) type Findings = (FailureAccount, Vec<u8>);

/// Runs programs, and returns their masked events. The run's digest hashes `identity` first.
pub(crate) fn record(nodes: &Nodes, header: &Header, identity: &[u8]) -> Result<RunFile, Error> {
    let record = nodes.run(header, identity, &nodes.disk(), Keep::All)?;
    let MaskedRun { file, still_visible } =
        masked(RunFile::of(header.clone(), &record.trace), &nodes.secrets(&header.plan.scenario))?;

    if !still_visible.is_empty() {
        let names = names(&still_visible);
        let reason = "is also a word that the checks read, so it stays visible where they need it";
        writeln!(io::stderr(), "note: the value of {} {reason}", printable(&names))?;
    }
    Ok(file)
}

/// Masks the account of a failure. Returns `None` if a mask has made it unreadable; the page then makes its own.
pub(crate) fn masked_findings(nodes: &Nodes, header: &Header, (account, json): Findings) -> Option<Findings> {
    let secrets = nodes.secrets(&header.plan.scenario);
    if secrets.is_empty() {
        return Some((account, json));
    }

    let mut findings: Value = serde_json::from_slice(&json).ok()?;
    secrets.mask_json(&mut findings);
    let json = findings.to_string().into_bytes();

    // The JSON lacks the violation itself, whose event and kind the picture needs.
    let mut masked: FailureAccount = serde_json::from_value(findings).ok()?;
    masked.breach = account.breach;
    masked.breach.sentence.clone_from(&masked.broken);
    Some((masked, json))
}
