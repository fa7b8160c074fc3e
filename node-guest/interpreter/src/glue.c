// The C side of `quickjs.rs`, which documents each function with the prefix `quickjs_`.
//
// It includes the source of QuickJS, because the public API offers neither the call stack nor the top-level variables.
#include "quickjs.c"

typedef struct {
    double number;
    const char *text;
    size_t text_length;
} Argument;

typedef struct {
    JSFunctionBytecode *function;
    uint32_t offset;
} Position;

double on_native_call(uint32_t function, const Argument *arguments);
void on_exception(const char *message, const char *backtrace);
uint32_t on_poll(void);
_Noreturn void on_interrupted(void);
size_t block_size(const void *block);

enum { ARGUMENTS_MAX = 7, STACK_BYTES_MAX = 256 << 10 };

static JSContext *context;
static JSAtom script_file;
static JSValue natives;
static JSValue entry_points;
static JSValue compiled_script;
// A promise that was rejected in this call, and has no handler yet.
static JSValue rejected_promise = JS_UNDEFINED;

// ---- Errors

static void report_error(JSValueConst error) {
    // Only an `Error` has a stack of its own, but a script can throw anything.
    JSValue backtrace = JS_IsError(error) ? JS_GetPropertyStr(context, error, "stack") : js_dup(context->error_back_trace);
    const char *backtrace_text = JS_ToCString(context, backtrace);
    const char *message = JS_ToCString(context, error);
    on_exception(message ? message : "the script throws a value that has no text", backtrace_text ? backtrace_text : "");
}

// Reports the pending exception if a result stands for one, and frees the result.
static void check_result(JSValue result) {
    if (JS_IsException(result)) report_error(JS_GetException(context));
    JS_FreeValue(context, result);
}

static void track_rejection(JSContext *ctx, JSValueConst promise, JSValueConst error, bool is_handled, void *unused) {
    if (!is_handled && JS_IsUndefined(rejected_promise)) {
        rejected_promise = js_dup(promise);
    } else if (is_handled && js_same_value(ctx, promise, rejected_promise)) {
        set_value(ctx, &rejected_promise, JS_UNDEFINED);
    }
}

// ---- Endless loops

static JSValue on_backtrace(JSContext *ctx, JSValueConst self, int count, JSValueConst *values) {
    // After a jump, the frame points to the start of the loop, and not behind an instruction as usual.
    JSStackFrame *interrupted = ctx->rt->current_stack_frame->prev_frame;
    if (interrupted && JS_GetFunctionBytecode(interrupted->cur_func)) interrupted->cur_pc += 1;
    on_interrupted();
}

static int poll_budget(JSContext *ctx, void *unused) {
    uint32_t steps = on_poll();
    if (steps > 0) {
        ctx->interrupt_counter = steps;
        return false;
    }

    // QuickJS stores the current position only when it builds the backtrace of the interrupt.
    ctx->error_prepare_stack = JS_NewCFunction(ctx, on_backtrace, "", 0);
    return true;
}

void quickjs_poll_after(uint32_t steps) { context->interrupt_counter = steps; }

// ---- Calls from JavaScript

static JSValue call_native(JSContext *ctx, JSValueConst self, int count, JSValueConst *values, int function) {
    Argument arguments[ARGUMENTS_MAX] = {0};
    count = min_int(count, ARGUMENTS_MAX);
    for (int i = 0; i < count; i++) {
        if (JS_IsString(values[i])) {
            arguments[i].text = JS_ToCStringLen(ctx, &arguments[i].text_length, values[i]);
        } else {
            JS_ToFloat64(ctx, &arguments[i].number, values[i]);
        }
    }

    double result = on_native_call(function, arguments);
    for (int i = 0; i < count; i++) JS_FreeCString(ctx, arguments[i].text);
    return JS_NewNumber(ctx, result);
}

size_t quickjs_stack(Position *positions, size_t capacity) {
    size_t depth = 0;
    for (JSStackFrame *frame = context->rt->current_stack_frame; frame; frame = frame->prev_frame) {
        JSFunctionBytecode *function = JS_GetFunctionBytecode(frame->cur_func);
        if (!function || function->filename != script_file) continue;

        // A method or an arrow function gets its name only at run time.
        if (function->func_name == JS_ATOM_NULL) {
            const char *name = get_func_name(context, frame->cur_func);
            function->func_name = JS_NewAtom(context, name ? name : "");
            JS_FreeCString(context, name);
        }

        uint32_t offset = frame->cur_pc > function->byte_code_buf ? frame->cur_pc - function->byte_code_buf - 1 : 0;
        if (depth < capacity) positions[depth] = (Position){function, offset};
        depth += 1;
    }
    return depth;
}

uint32_t quickjs_resolve(const Position *position, char *name, size_t capacity) {
    JSAtom atom = position->function->func_name;
    char buffer[ATOM_GET_STR_BUF_SIZE];
    js__pstrcpy(name, capacity, JS_AtomGetStr(context, buffer, sizeof buffer, atom));

    int column;
    return find_line_num(context, position->function, position->offset, &column);
}

// ---- Calls into JavaScript

void quickjs_create(const char *file_name) {
    // The garbage collector needs the size of each block to know when to run.
    JSMallocFunctions allocator = def_malloc_funcs;
    allocator.js_malloc_usable_size = block_size;

    JSRuntime *runtime = JS_NewRuntime2(&allocator, NULL);
    JS_SetMaxStackSize(runtime, STACK_BYTES_MAX);
    JS_SetHostPromiseRejectionTracker(runtime, track_rejection, NULL);
    context = JS_NewContext(runtime);
    script_file = JS_NewAtom(context, file_name);
    natives = JS_NewObject(context);
}

void quickjs_define_native(const char *name, uint32_t number) {
    JSValue function = JS_NewCFunctionMagic(context, call_native, name, 0, JS_CFUNC_generic_magic, number);
    JS_SetPropertyStr(context, natives, name, function);
}

void quickjs_run_prelude(const char *text, size_t length) {
    JSValue prelude = JS_Eval(context, text, length, "raftbox", JS_EVAL_FLAG_STRICT);
    JSValue arguments[] = {natives, context->global_var_obj};
    entry_points = JS_Call(context, prelude, JS_UNDEFINED, countof(arguments), arguments);
    check_result(js_dup(entry_points));
}

void quickjs_compile(const char *text, size_t length, const char *file_name) {
    int flags = JS_EVAL_FLAG_STRICT | JS_EVAL_FLAG_COMPILE_ONLY;
    set_value(context, &compiled_script, JS_Eval(context, text, length, file_name, flags));
    check_result(js_dup(compiled_script));
}

uint32_t quickjs_function_line(const char *name, size_t length) {
    JSAtom atom = JS_NewAtomLen(context, name, length);
    JSFunctionBytecode *top_level = JS_VALUE_GET_PTR(compiled_script);
    for (int i = 0; i < top_level->cpool_count; i++) {
        if (JS_VALUE_GET_TAG(top_level->cpool[i]) != JS_TAG_FUNCTION_BYTECODE) continue;
        JSFunctionBytecode *function = JS_VALUE_GET_PTR(top_level->cpool[i]);
        if (function->func_name == atom) return function->line_num;
    }
    return 0;
}

void quickjs_run_script(void) {
    JS_SetInterruptHandler(context->rt, poll_budget, NULL);
    // The extra reference keeps all functions of the script alive, so each `Position` stays valid.
    check_result(JS_EvalFunction(context, js_dup(compiled_script)));
}

void quickjs_call(const char *name, double number, const char *text, size_t length) {
    JSValue function = JS_GetPropertyStr(context, entry_points, name);
    JSValue arguments[] = {JS_NewStringLen(context, text, length), JS_NewNumber(context, number)};
    check_result(JS_Call(context, function, JS_UNDEFINED, countof(arguments), arguments));
    JS_FreeValue(context, arguments[0]);
    JS_FreeValue(context, function);
}

void quickjs_run_jobs(void) {
    while (JS_IsJobPending(context->rt)) {
        JSContext *unused;
        if (JS_ExecutePendingJob(context->rt, &unused) < 0) return check_result(JS_EXCEPTION);
    }
    if (!JS_IsUndefined(rejected_promise)) report_error(JS_PromiseResult(context, rejected_promise));
}
