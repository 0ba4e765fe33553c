#include "dash/platform/terminal.h"

#include <stdlib.h>
#include <string.h>

#include "client/lib/default_shell.h"
#include "client/lib/output/exits.h"
#include "client/lib/output/shape.h"
#include "dash/http/websocket.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/reserve.h"
#include "proto/base/check.h"

enum { SEND_MAX = 16 * 1024, TAKEN_MIN = TERMINAL_INPUT_WINDOW / 4 /* for one report */ };

struct terminal {
    struct fly_list link; /* of api->platform->terminals */
    struct api *api;
    uint64_t holder;          /* see reserve_holder */
    struct websocket *socket; /* NULL: it has ended, and the terminal is being released */
    struct action action;
    bool busy;  /* a thread of the pool has the next group of members */
    bool asked; /* the action that opens the stream was submitted */

    struct actions_session session;
    struct rpc_stream *stream; /* NULL: not open; once `asked`, `failure` says why */
    struct failure failure;
    char vm[API_VM_SIZE];
    Fly__V1__TerminalSize first_size;

    struct actions_note note; /* the stream has changed */
    bool started;
    struct rpc_reply reply;
    size_t written; /* of the reply's output */
    size_t unshown; /* output that the client has not confirmed */
    Fly__V1__TerminalSize size;
    bool resized; /* the VM does not have `size` yet */
    size_t taken; /* input that has left, and that the client was not told of */
    size_t held;
    uint8_t input[TERMINAL_INPUT_WINDOW];
};

/* --- on a thread of the pool --- */

static void on_changed(void *user)
{
    struct terminal *t = user;

    actions_note_post(t->api->actions, &t->note);
}

static void run_open(struct action *action, struct session *unused, struct failure *ignored)
{
    static char *shell[] = {DEFAULT_SHELL_WORDS};
    struct terminal *t = FLY_CONTAINER(action, struct terminal, action);
    struct session *session = &t->session.session;
    Fly__V1__ExecRequest first = FLY__V1__EXEC_REQUEST__INIT;
    Fly__V1__ExecStart start = FLY__V1__EXEC_START__INIT;
    struct fly_error error = {.text = ""};

    (void)unused;
    (void)ignored;
    if (session->addr[0] == '\0') {
        (void)failure_set(&t->failure, FLY_UNAVAILABLE,
                          "the dashboard has not discovered an edge yet");
        return;
    }
    if (session_connect(session, ACTIONS_CONNECT_MS, &t->failure) != FLY_OK) {
        return;
    }
    const struct rpc_call_options options = session_options(session, 0);
    const enum fly_status status =
        rpc_stream_open(&t->stream, session->channel, &rpc_edge_exec, NULL, &options, &error);
    if (status != FLY_OK) {
        t->stream = NULL;
        (void)failure_set(&t->failure, status, error.text);
        return;
    }
    start.vm = t->vm;
    start.command = shell;
    start.n_command = FLY_ARRAY_COUNT(shell);
    start.terminal = (char *)(uintptr_t) "xterm-256color";
    first.start = &start;
    first.size = &t->first_size;
    if (rpc_stream_send(t->stream, &first.base, ACTIONS_CONNECT_MS) != FLY_OK) {
        rpc_stream_cancel(t->stream); /* a refusal that has ended the stream stays readable */
    }
    rpc_stream_watch(t->stream, on_changed, t);
}

static void run_close(struct action *action, struct session *unused, struct failure *ignored)
{
    struct terminal *t = FLY_CONTAINER(action, struct terminal, action);

    (void)unused;
    (void)ignored;
    rpc_reply_fini(&t->reply);
    rpc_stream_close(t->stream);
    t->stream = NULL;
    actions_session_fini(&t->session);
}

/* --- the end --- */

static void terminal_free(struct terminal *t)
{
    if (t->session.token != NULL) { /* the dashboard stops, and the pool has not closed it */
        run_close(&t->action, NULL, NULL);
    }
    actions_note_drop(t->api->actions, &t->note);
    fly_list_drop(&t->link);
    t->api->platform->terminal_count--;
    failure_fini(&t->failure);
    explicit_bzero(t, sizeof *t);
    free(t);
}

static void done_close(struct action *action, bool stopped)
{
    (void)stopped;
    terminal_free(FLY_CONTAINER(action, struct terminal, action));
}

/* Hangs the shell up. If the pool is full, the next tick repeats this. */
static void release(struct terminal *t)
{
    t->socket = NULL;
    if (t->busy) {
        return;
    }
    if (t->stream != NULL) {
        rpc_stream_cancel(t->stream);
    }
    t->action = (struct action){.run = run_close, .done = done_close};
    fly_list_init(&t->action.link);
    t->busy = actions_submit(t->api->actions, &t->action);
}

static void on_gone(void *user)
{
    release(user);
}

/* --- input --- */

static void send_input(struct terminal *t)
{
    Fly__V1__ExecRequest q = FLY__V1__EXEC_REQUEST__INIT;

    if (t->busy || t->stream == NULL) {
        return;
    }
    while (t->resized || t->held > 0) {
        const size_t size = t->held < SEND_MAX ? t->held : SEND_MAX;
        q.size = t->resized ? &t->size : NULL;
        q.input = (ProtobufCBinaryData){size, t->input};
        if (rpc_stream_send(t->stream, &q.base, 0) != FLY_OK) {
            break;
        }
        t->resized = false;
        t->held -= size;
        t->taken += size;
        memmove(t->input, t->input + size, t->held);
    }
    if (t->taken >= TAKEN_MIN) {
        websocket_want(t->socket);
    }
}

static bool on_binary(void *user, struct fly_bytes part)
{
    struct terminal *t = user;

    if (part.size > sizeof t->input - t->held) {
        return false;
    }
    if (part.size > 0) {
        memcpy(t->input + t->held, part.data, part.size);
        t->held += part.size;
        send_input(t);
    }
    return true;
}

static bool is_cells(json_int_t count)
{
    return count >= 1 && count <= TERMINAL_CELLS_MAX;
}

static bool on_text(void *user, struct fly_bytes message)
{
    struct terminal *t = user;
    json_t *root =
        json_loadb((const char *)message.data, message.size, JSON_REJECT_DUPLICATES, NULL);
    const char *kind = "";
    json_int_t rows = 0;
    json_int_t columns = 0;
    json_int_t bytes = 0;
    bool valid = true;

    if (json_unpack(root, "{s:s,s:I,s:I!}", "t", &kind, "rows", &rows, "columns", &columns) == 0 &&
        strcmp(kind, "size") == 0 && is_cells(rows) && is_cells(columns)) {
        t->size.rows = (uint32_t)rows;
        t->size.columns = (uint32_t)columns;
        t->resized = true;
        send_input(t);
    } else if (json_unpack(root, "{s:s,s:I!}", "t", &kind, "bytes", &bytes) == 0 &&
               strcmp(kind, "shown") == 0 && bytes > 0 && bytes <= (json_int_t)t->unshown) {
        t->unshown -= (size_t)bytes;
        websocket_want(t->socket);
    } else {
        valid = false;
    }
    json_decref(root);
    return valid;
}

/* --- output --- */

/* Takes the message over. */
static void say(struct terminal *t, json_t *message)
{
    char *text = json_dumps(message, JSON_COMPACT);

    FLY_CHECK(text != NULL);
    websocket_write(t->socket, false, (struct fly_bytes){(const uint8_t *)text, strlen(text)});
    websocket_want(t->socket);
    free(text);
    json_decref(message);
}

static void say_last(struct terminal *t, json_t *message, unsigned close_code)
{
    say(t, message);
    websocket_close(t->socket, (uint16_t)close_code, "");
    release(t);
}

static void say_failure(struct terminal *t)
{
    const struct failure *f = &t->failure;

    if (f->status == FLY_OK) {
        (void)failure_set(&t->failure, FLY_UNAVAILABLE, "the edge ended the stream");
    }
    say_last(t,
             json_pack("{s:s,s:s,s:o,s:o}", "t", "error", "code",
                       f->reason != 0 ? reason_name(f->reason) : fly_status_name(f->status),
                       "message", shape_text(f->message), "hint", shape_text(f->hint)),
             WEBSOCKET_CLOSE_HTTP + api_http_status(f->status, f->reason));
}

/* False: the client has all of the reply. */
static bool write_reply(struct terminal *t, const Fly__V1__ExecReply *reply)
{
    const size_t left = reply->output.len - t->written;
    const size_t room = TERMINAL_OUTPUT_WINDOW - t->unshown;
    size_t size = left < room ? left : room;

    size = size < WEBSOCKET_WRITE_MAX ? size : WEBSOCKET_WRITE_MAX;
    if (!t->started) {
        t->started = true;
        say(t, json_pack("{s:s}", "t", "started"));
    } else if (size > 0) {
        websocket_write(t->socket, true, (struct fly_bytes){reply->output.data + t->written, size});
        websocket_want(t->socket);
        t->written += size;
        t->unshown += size;
    } else if (left == 0 && reply->ended) {
        say_last(t, json_pack("{s:s,s:I}", "t", "exit", "code", (json_int_t)reply->exit_code),
                 WEBSOCKET_CLOSE_NORMAL);
    } else {
        return left > 0;
    }
    return true;
}

static void write_output(struct terminal *t)
{
    while (t->reply.message == NULL ||
           !write_reply(t, (const Fly__V1__ExecReply *)t->reply.message)) {
        rpc_reply_fini(&t->reply);
        t->written = 0;
        const enum rpc_next next = rpc_stream_next(t->stream, 0, &t->reply);
        if (next == RPC_NEXT_END) {
            failure_from_reply(&t->failure, &t->reply);
            say_failure(t);
        }
        if (next != RPC_NEXT_MESSAGE) {
            return;
        }
    }
}

/* --- the beginning --- */

static void resume(struct terminal *t)
{
    if (t->socket != NULL && !t->busy) {
        send_input(t);
        websocket_want(t->socket);
    }
}

static void on_note(struct actions_note *note)
{
    resume(FLY_CONTAINER(note, struct terminal, note));
}

static void done_open(struct action *action, bool stopped)
{
    struct terminal *t = FLY_CONTAINER(action, struct terminal, action);

    t->busy = false;
    if (stopped) {
        terminal_free(t);
    } else if (t->socket == NULL) {
        release(t);
    } else {
        resume(t);
    }
}

/* No shell starts before the handshake has succeeded. */
static void open_stream(struct terminal *t)
{
    t->asked = true;
    t->action = (struct action){.run = run_open, .done = done_open};
    fly_list_init(&t->action.link);
    t->busy = actions_submit(t->api->actions, &t->action);
    if (!t->busy) {
        (void)failure_set(&t->failure, FLY_UNAVAILABLE, "too many calls are waiting for an edge");
        say_failure(t);
    }
}

static void on_writable(void *user)
{
    struct terminal *t = user;

    if (t->busy) {
        return;
    }
    if (!t->asked) {
        open_stream(t);
    } else if (t->stream == NULL) {
        say_failure(t);
    } else if (t->taken >= TAKEN_MIN) {
        say(t, json_pack("{s:s,s:I}", "t", "taken", "bytes", (json_int_t)t->taken));
        t->taken = 0;
    } else {
        write_output(t);
    }
}

/* False: the call has its response. */
static bool take_size(struct http_call *call, Fly__V1__TerminalSize *size)
{
    char rows_text[16] = "";
    char columns_text[16] = "";
    const struct api_param params[] = {{"rows", rows_text, sizeof rows_text},
                                       {"columns", columns_text, sizeof columns_text}};
    uint64_t rows = 24;
    uint64_t columns = 80;
    const bool valid =
        api_params(call, params, FLY_ARRAY_COUNT(params)) &&
        api_param_number(call, "rows", rows_text, 1, TERMINAL_CELLS_MAX, &rows) &&
        api_param_number(call, "columns", columns_text, 1, TERMINAL_CELLS_MAX, &columns);

    size->rows = (uint32_t)rows;
    size->columns = (uint32_t)columns;
    return valid;
}

static bool has_room(struct api *api, uint64_t holder, uint32_t scopes)
{
    uint32_t own = 0;

    for (struct fly_list *at = api->platform->terminals.next; at != &api->platform->terminals;
         at = at->next) {
        own += FLY_CONTAINER(at, struct terminal, link)->holder == holder;
    }
    return api->platform->terminal_count < TERMINALS_MAX ||
           reserve_admits(TERMINALS_MAX, api->platform->terminal_count, own, scopes);
}

void api_open_terminal(struct api *api, struct http_call *call, const char *id)
{
    static const struct websocket_hooks hooks = {
        .text = on_text, .binary = on_binary, .writable = on_writable, .gone = on_gone};
    Fly__V1__TerminalSize size = FLY__V1__TERMINAL_SIZE__INIT;
    char vm[API_VM_SIZE];

    if (!take_size(call, &size) || !api_take_vm(call, id, vm) || !websocket_require(call)) {
        return;
    }
    const struct dash_who *who = http_who(call);
    const uint64_t holder = reserve_holder(who->subject, who->scopes, http_token(call));
    if (!has_room(api, holder, who->scopes)) {
        api_refuse(call, &(struct api_refusal){.status = 503,
                                               .code = "OVERLOADED",
                                               .message = "too many terminals are open",
                                               .hint = "close one, or use another dashboard node",
                                               .retryable = true});
        return;
    }
    struct terminal *t = calloc(1, sizeof *t);
    FLY_CHECK(t != NULL);
    t->api = api;
    t->holder = holder;
    t->first_size = t->size = size;
    t->note.run = on_note;
    fly_list_init(&t->note.link);
    (void)fly_copy_string(t->vm, sizeof t->vm, vm);
    actions_session_init(api->actions, &t->session, http_token(call));
    fly_list_append(&api->platform->terminals, &t->link);
    api->platform->terminal_count++;
    t->socket = websocket_accept(call, &hooks, t);
}

void terminals_tick(struct api *api)
{
    for (struct fly_list *at = api->platform->terminals.next; at != &api->platform->terminals;
         at = at->next) {
        struct terminal *t = FLY_CONTAINER(at, struct terminal, link);
        if (t->socket == NULL) {
            release(t);
        }
    }
}

void terminals_stop(struct api *api)
{
    struct fly_list *next = NULL;

    for (struct fly_list *at = api->platform->terminals.next; at != &api->platform->terminals;
         at = next) {
        struct terminal *t = FLY_CONTAINER(at, struct terminal, link);
        next = at->next;
        if (t->socket != NULL) {
            websocket_close(t->socket, WEBSOCKET_CLOSE_STOPPING, "the dashboard is shutting down");
            t->socket = NULL;
        }
        if (!t->busy) {
            terminal_free(t);
        }
    }
}
