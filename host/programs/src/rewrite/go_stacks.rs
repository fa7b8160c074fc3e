//! Lets the host read the stacks of a Go program. That changes no run, except where a limit of work stops it.
//!
//! Goroutines have their stacks in memory, so the module exports its stack pointer. `net/http` and gRPC send a message later, or from
//! another goroutine, when the user's call is no longer on the stack. So the functions that take such a message first call the host,
//! which can record the stack there. That call does nothing in an ordinary run.

use raftbox_sim::engine::wasmtime::GO_REGISTERS;
use wasm_encoder::reencode::{Reencode as _, RoundtripReencoder};
use wasm_encoder::{BlockType, CodeSection, ExportKind, ExportSection, InstructionSink, Module, RawSection};
use wasmparser::{KnownCustom, Name, Parser, Payload, TypeRef};

/// The import that these functions call. It only returns a flag.
pub(crate) const HOOK: &str = "has_points";
/// The functions that take a message, as the linker writes their names.
const WRITERS: [&str; 9] = [
    "google.golang.org_grpc.__clientStream_.SendMsg",
    "google.golang.org_grpc.__serverStream_.SendMsg",
    "net_http.__Transport_.roundTrip",
    "net_http.__http2responseWriter_.Write",
    "net_http.__http2responseWriter_.WriteHeader",
    "net_http.__http2responseWriter_.WriteString",
    "net_http.__response_.Write",
    "net_http.__response_.WriteHeader",
    "net_http.__response_.WriteString",
];

/// Whether Go has built a module.
pub(crate) fn is_go(module: &[u8]) -> bool {
    Parser::new(0).parse_all(module).flatten().any(|payload| match payload {
        Payload::CustomSection(section) => {
            section.name() == "go:buildid"
                || section.name() == "producers" && memchr::memmem::find(section.data(), b"Go cmd/compile").is_some()
        }
        _ => false,
    })
}

/// Returns the changed module. An invalid one stays as it is, for the compiler to report.
pub(crate) fn expose(module: &[u8]) -> Vec<u8> {
    change(module).unwrap_or_else(|| module.to_vec())
}

/// Returns the numbers of the functions that take a message.
fn writers(module: &[u8]) -> Vec<u32> {
    let parts = Parser::new(0).parse_all(module).flatten().filter_map(|payload| match payload {
        Payload::CustomSection(section) if let KnownCustom::Name(parts) = section.as_known() => Some(parts),
        _ => None,
    });
    let names =
        parts.flatten().filter_map(|part| if let Ok(Name::Function(names)) = part { Some(names) } else { None });
    names.flatten().flatten().filter(|naming| WRITERS.contains(&naming.name)).map(|naming| naming.index).collect()
}

fn change(bytes: &[u8]) -> Option<Vec<u8>> {
    let (mut module, mut code, writers) = (Module::new(), CodeSection::new(), writers(bytes));
    let (mut imports, mut functions, mut hook) = (0, 0, None);
    for payload in Parser::new(0).parse_all(bytes) {
        let payload = payload.ok()?;
        match &payload {
            Payload::ImportSection(all) => {
                for import in
                    all.clone().into_imports().flatten().filter(|import| matches!(import.ty, TypeRef::Func(_)))
                {
                    hook = hook.or(((import.module, import.name) == ("raftbox", HOOK)).then_some(imports));
                    imports += 1;
                }
            }
            Payload::ExportSection(old) => {
                let mut all = ExportSection::new();
                RoundtripReencoder.parse_export_section(&mut all, old.clone()).ok()?;
                GO_REGISTERS.into_iter().for_each(|(name, global)| _ = all.export(name, ExportKind::Global, global));
                module.section(&all);
                continue;
            }
            Payload::CodeSectionStart { count, .. } => {
                functions = *count;
                continue;
            }
            Payload::CodeSectionEntry(body) => {
                let start = body.get_operators_reader().ok()?.original_position();
                let mut changed = bytes[body.range().start..start].to_vec();
                if let Some(hook) = hook.filter(|_| writers.contains(&(imports + code.len()))) {
                    // The argument is 0 for a new call, and otherwise the place at which the function continues.
                    InstructionSink::new(&mut changed)
                        .local_get(0)
                        .i32_eqz()
                        .if_(BlockType::Empty)
                        .call(hook)
                        .drop()
                        .end();
                }
                changed.extend_from_slice(&bytes[start..body.range().end]);
                if code.raw(&changed).len() == functions {
                    module.section(&code);
                }
            }
            _ => {}
        }
        if let Some((id, range)) = payload.as_section() {
            module.section(&RawSection { id, data: &bytes[range] });
        }
    }
    Some(module.finish())
}
