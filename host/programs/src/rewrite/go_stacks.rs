//! Rewrites a Go module so that the host can read its stacks, to show the source line behind a message.
//!
//! The rewrite changes no run, unless the limit of instructions ends it. It has two parts:
//!
//! - Goroutines have their stacks in memory. So the module exports the globals with its stack pointer and goroutine.
//! - `net/http` and gRPC send a message later, or from another goroutine, when the user's call is no longer on the
//!   stack. So each function that takes such a message first calls a hook that the module imports from the host. A
//!   replay that explains a failure records the stack there. In an ordinary run, the hook does nothing.

use raftbox_sim::engine::wasmtime::GO_REGISTERS;
use wasm_encoder::reencode::{Reencode as _, RoundtripReencoder};
use wasm_encoder::{BlockType, CodeSection, ExportKind, ExportSection, InstructionSink, Module, RawSection};
use wasmparser::{FunctionBody, KnownCustom, Name, Parser, Payload, TypeRef};

/// The name of the hook. Go's runtime imports this function anyway, and it only returns a flag.
pub(crate) const HOOK: &str = "has_points";
/// The functions that take a message, as the linker writes their names.
const MESSAGE_FUNCTIONS: [&str; 9] = [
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
                || (section.name() == "producers" && memchr::memmem::find(section.data(), b"Go cmd/compile").is_some())
        }
        _ => false,
    })
}

/// Returns the changed module. An invalid one stays as it is, for the compiler to report.
pub(crate) fn expose(module: &[u8]) -> Vec<u8> {
    try_expose(module).unwrap_or_else(|| module.to_vec())
}

/// Returns the indexes of the functions that take a message.
fn find_message_functions(module: &[u8]) -> Vec<u32> {
    let mut indexes = Vec::new();
    for payload in Parser::new(0).parse_all(module).flatten() {
        let Payload::CustomSection(section) = payload else { continue };
        let KnownCustom::Name(subsections) = section.as_known() else { continue };
        for subsection in subsections {
            let Ok(Name::Function(names)) = subsection else { continue };
            let matching = names.into_iter().flatten().filter(|naming| MESSAGE_FUNCTIONS.contains(&naming.name));
            indexes.extend(matching.map(|naming| naming.index));
        }
    }
    indexes
}

/// Copies a module section by section, and changes its exports and its code.
fn try_expose(bytes: &[u8]) -> Option<Vec<u8>> {
    let message_functions = find_message_functions(bytes);
    let mut module = Module::new();
    let mut code = CodeSection::new();
    let mut import_count = 0;
    let mut body_count = 0;
    let mut hook_index = None;

    for payload in Parser::new(0).parse_all(bytes) {
        let payload = payload.ok()?;
        match &payload {
            Payload::ImportSection(imports) => {
                let imports = imports.clone().into_imports().flatten();
                for import in imports.filter(|import| matches!(import.ty, TypeRef::Func(_))) {
                    if import.module == "raftbox" && import.name == HOOK {
                        hook_index.get_or_insert(import_count);
                    }
                    import_count += 1;
                }
            }
            Payload::ExportSection(old_exports) => {
                let mut exports = ExportSection::new();
                RoundtripReencoder.parse_export_section(&mut exports, old_exports.clone()).ok()?;
                for (name, global) in GO_REGISTERS {
                    exports.export(name, ExportKind::Global, global);
                }
                module.section(&exports);
                continue;
            }
            Payload::CodeSectionStart { count, .. } => {
                body_count = *count;
                continue;
            }
            Payload::CodeSectionEntry(body) => {
                let takes_message = message_functions.contains(&(import_count + code.len()));
                code.raw(&copy_body(bytes, body, hook_index.filter(|_| takes_message))?);
                if code.len() == body_count {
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

/// Copies the body of a function. With the index of the hook, the copy begins with a call of that.
fn copy_body(module: &[u8], body: &FunctionBody<'_>, hook_index: Option<u32>) -> Option<Vec<u8>> {
    let code_start = body.get_operators_reader().ok()?.original_position();
    let mut copy = module[body.range().start..code_start].to_vec();
    if let Some(hook) = hook_index {
        // Go also calls a function to resume it. Its argument is 0 only for a new call.
        InstructionSink::new(&mut copy).local_get(0).i32_eqz().if_(BlockType::Empty).call(hook).drop().end();
    }
    copy.extend_from_slice(&module[code_start..body.range().end]);
    Some(copy)
}
