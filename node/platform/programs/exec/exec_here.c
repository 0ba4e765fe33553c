/*
 * exec_here - a program in a VM on this machine: its keeper starts it on pipes or a terminal whose
 * other ends are ours.
 */
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/cluster/peers/ends.h"
#include "node/platform/programs/exec/exec_parts.h"
#include "node/platform/programs/exec/exec_pipes.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

enum { CHUNK_SIZE = 32768, GIVE_MAX = 16, KEEPER_LINE_MAX = 1024, PIPE_SIZE = 65536 };

enum which { KEEPER, INPUT, OUTPUT, ERRORS, ENDS };

struct exec_here {
    struct exec x;
    struct ends all;
    struct end ends[ENDS];
    size_t late[ENDS]; /* bytes that were read after the program's end */
    bool opened;
    bool terminal;
    bool told;      /* the caller, that it has begun */
    size_t written; /* of the input that is being taken */
    bool ended;
    uint32_t exit_code;
    char fault[REFUSAL_TEXT_SIZE]; /* instead of an exit code; "": none */
    char line[KEEPER_LINE_MAX];    /* what the keeper says */
    size_t line_size;
    size_t size; /* of the output that the caller has not taken */
    bool from_errors;
    uint8_t chunk[CHUNK_SIZE];
};

/* --- the keeper --- */

static void take_line(struct exec_here *h, const char *line)
{
    json_t *all = json_loads(line, 0, NULL);
    const json_t *code = json_object_get(all, "exit_code");
    const char *fault = json_string_value(json_object_get(all, "error"));

    if (code != NULL || fault != NULL) {
        h->ended = true;
        h->exit_code = (uint32_t)json_integer_value(code);
        (void)fly_copy_string(h->fault, sizeof h->fault, fault != NULL ? fault : "");
    }
    json_decref(all);
}

static void hear_keeper(struct exec_here *h)
{
    struct end *keeper = &h->ends[KEEPER];
    ssize_t got =
        recv(keeper->fd, h->line + h->line_size, sizeof h->line - h->line_size, MSG_DONTWAIT);

    if (got <= 0 && (got == 0 || errno != EAGAIN)) {
        h->ended = true;
        (void)fly_copy_string(h->fault, sizeof h->fault,
                              "the VM stopped while the command was running");
        end_close(keeper);
        return;
    }
    h->line_size += got > 0 ? (size_t)got : 0;
    for (char *end = NULL; !h->ended && (end = memchr(h->line, '\n', h->line_size)) != NULL;) {
        *end = '\0';
        take_line(h, h->line);
        h->line_size -= (size_t)(end + 1 - h->line);
        memmove(h->line, end + 1, h->line_size);
    }
    if (h->ended) {
        end_wait(keeper, 0);
    }
}

static void on_ready(struct end *end)
{
    struct exec_here *h = FLY_CONTAINER(end->of, struct exec_here, all);

    if (h->x.call != NULL && end == &h->ends[KEEPER]) {
        hear_keeper(h);
    }
    if (h->x.call != NULL) {
        exec_pump(&h->x);
    }
}

/* --- its input --- */

/* False: not all of it yet. */
static bool write_input(struct exec_here *h, ProtobufCBinaryData input)
{
    struct end *end = &h->ends[INPUT];

    while (end->fd >= 0 && h->written < input.len) {
        ssize_t put = write(end->fd, input.data + h->written, input.len - h->written);
        if (put < 0 && errno == EAGAIN) {
            end_wait(end, UV_WRITABLE);
            return false;
        }
        if (put < 0 && errno != EINTR) {
            end_close(end); /* nobody reads it: what else comes is thrown away */
        }
        h->written += put > 0 ? (size_t)put : 0;
    }
    end_wait(end, 0);
    h->written = 0;
    return true;
}

static bool take(struct exec *x, const Fly__V1__ExecRequest *said)
{
    struct exec_here *h = FLY_CONTAINER(x, struct exec_here, x);

    if (said == NULL) {
        end_close(&h->ends[INPUT]);
        return true;
    }
    if (!h->opened || !write_input(h, said->input)) {
        return false;
    }
    if (h->ends[KEEPER].fd >= 0) {
        exec_order(h->ends[KEEPER].fd, said);
    }
    if (said->input_ends && !h->terminal) {
        end_close(&h->ends[INPUT]);
    }
    return true;
}

/* --- its output --- */

/* False: there is none now. What a program has printed is in its pipes when it ends; what comes
 * behind that is of others, who may never stop. */
static bool read_output(struct exec_here *h)
{
    for (enum which which = OUTPUT; which <= ERRORS && h->size == 0; which++) {
        struct end *end = &h->ends[which];
        ssize_t got = end->fd >= 0 ? read(end->fd, h->chunk, sizeof h->chunk) : -1;
        h->size = got > 0 ? (size_t)got : 0;
        h->from_errors = which == ERRORS;
        bool over = got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR);
        h->late[which] += h->ended ? h->size : 0;
        if (end->fd >= 0 && (over || h->late[which] >= PIPE_SIZE)) {
            end_close(end);
        }
    }
    return h->size > 0;
}

/* False: the caller cannot take it now. */
static bool tell(struct exec_here *h, bool last)
{
    Fly__V1__ExecReply reply = FLY__V1__EXEC_REPLY__INIT;
    ProtobufCBinaryData *to = h->from_errors ? &reply.errors : &reply.output;

    *to = (ProtobufCBinaryData){.len = h->size, .data = h->chunk};
    reply.ended = last;
    reply.exit_code = last ? h->exit_code : 0;
    if (rpc_call_send(h->x.call, &reply.base) == FLY_RESOURCE_EXHAUSTED) {
        return false;
    }
    h->size = 0;
    return true;
}

/* The end of the output is not awaited, because the VM may hold the pipes or the terminal open. */
static bool is_all(const struct exec_here *h)
{
    return h->ended && h->size == 0;
}

static void give(struct exec *x)
{
    struct exec_here *h = FLY_CONTAINER(x, struct exec_here, x);
    int given = 0;

    if (!h->opened) {
        return;
    }
    h->told = h->told || tell(h, false);
    bool blocked = !h->told;
    for (; given < GIVE_MAX && !blocked && (h->size > 0 || read_output(h)); given++) {
        blocked = !tell(h, false);
    }
    end_wait(&h->ends[OUTPUT], blocked ? 0 : UV_READABLE);
    end_wait(&h->ends[ERRORS], blocked ? 0 : UV_READABLE);
    if (given == GIVE_MAX) {
        exec_config(x)->ring(exec_config(x)->user); /* there may be more, or nothing */
        return;
    }
    if (!is_all(h)) {
        return;
    }
    if (h->fault[0] != '\0') {
        exec_fail_at_keeper(x, h->fault);
    } else if (tell(h, true)) {
        rpc_call_reply(x->call, NULL);
        exec_over(x);
    }
}

/* --- its life --- */

static void end(struct exec *x)
{
    struct exec_here *h = FLY_CONTAINER(x, struct exec_here, x);

    for (enum which which = KEEPER; which < ENDS; which++) {
        end_close(&h->ends[which]);
    }
    ends_leave(&h->all);
}

static void on_gone(struct ends *all)
{
    free(FLY_CONTAINER(all, struct exec_here, all));
}

static void on_opened(struct exec *x, int fd, const struct fly_error *error)
{
    struct exec_here *h = FLY_CONTAINER(x, struct exec_here, x);
    struct exec_pipes pipes;

    if (fd < 0) {
        exec_fail(x, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE,
                  "the VM is not running: %s", error->text);
        return;
    }
    h->terminal = x->said->start->terminal[0] != '\0';
    bool ok = exec_pipes_open(&pipes, fd, x->said);
    int reason = errno;
    h->all.loop = exec_config(x)->loop;
    end_open(&h->ends[KEEPER], fd);
    end_open(&h->ends[INPUT], pipes.input);
    end_open(&h->ends[OUTPUT], pipes.output);
    end_open(&h->ends[ERRORS], pipes.errors);
    h->opened = ok;
    x->begun = ok;
    if (!ok) {
        exec_fail(x, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_NONE,
                  "the program cannot be started: %s", strerror(reason));
        return;
    }
    end_wait(&h->ends[KEEPER], UV_READABLE);
    exec_pump(x);
}

static void begin_program(struct execs *e, struct rpc_call *call, uint64_t vm,
                          struct rpc_reply *first)
{
    static const struct exec_way way = {
        .take = take, .give = give, .opened = on_opened, .end = end};
    struct exec_here *h = calloc(1, sizeof *h);

    FLY_CHECK(h != NULL);
    for (enum which which = KEEPER; which < ENDS; which++) {
        h->ends[which] = (struct end){.of = &h->all, .ready = on_ready, .fd = -1};
    }
    h->all.gone = on_gone;
    h->x.way = &way;
    if (!exec_begin(e, &h->x, call, first)) {
        free(h);
    } else if (exec_may_start(&h->x)) {
        exec_open_keeper(&h->x, vm);
    }
}

void execs_begin_here(struct execs *e, struct rpc_call *call, uint64_t vm, struct rpc_reply *first)
{
    (exec_wants_port(first) ? exec_port_begin : begin_program)(e, call, vm, first);
}
