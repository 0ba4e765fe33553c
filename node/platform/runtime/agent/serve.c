#include "node/platform/runtime/agent/serve.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/agent/agent.h"
#include "node/platform/runtime/agent/message.h"
#include "node/platform/runtime/keeper/base/packet.h"
#include "proto/base/log.h"
#include "proto/model/workload.h"

struct served {
    int fd;
    const char *dir;
    const char *runtime;
    struct agent *agent; /* NULL: it has not begun */
};

/* --- what the node is told; a send waits until it has read --- */

static void tell(const struct served *s, const struct message *m, int fd)
{
    uint8_t bytes[MESSAGE_SIZE_MAX];

    (void)packet_send(s->fd, (struct fly_bytes){bytes, message_encode(m, bytes)}, fd);
}

static void on_report(void *user, const struct agent_step *report)
{
    tell(user, &(struct message){.kind = MESSAGE_REPORT, .step = *report}, -1);
}

static void on_stored(void *user, uint64_t ticket, const struct fly_error *error)
{
    tell(user, &(struct message){.kind = MESSAGE_STORED, .ticket = ticket, .error = *error}, -1);
}

static void on_uploaded(void *user, uint64_t ticket, uint64_t have, const struct fly_error *error)
{
    tell(user,
         &(struct message){
             .kind = MESSAGE_UPLOADED, .ticket = ticket, .have = have, .error = *error},
         -1);
}

static void on_told(void *user, uint64_t ticket, const struct agent_told *told)
{
    tell(user,
         &(struct message){.kind = MESSAGE_TOLD,
                           .ticket = ticket,
                           .error = told->error,
                           .have = told->have,
                           .comes = told->comes,
                           .upload.bytes = told->bytes},
         -1);
}

static void on_opened(void *user, uint64_t ticket, int fd, const struct fly_error *error)
{
    tell(user, &(struct message){.kind = MESSAGE_OPENED, .ticket = ticket, .error = *error}, fd);
    if (fd >= 0) {
        (void)close(fd);
    }
}

/* --- what it says --- */

static const char *told(const char *text)
{
    return text[0] != '\0' ? text : NULL;
}

/* Without an agent the node ends the connection, and tries again. */
static void begin(struct served *s, const struct message_place *place)
{
    const struct agent_config config = {.dir = s->dir,
                                        .runtime = s->runtime,
                                        .bind = told(place->bind),
                                        .region = told(place->region),
                                        .machine = place->machine,
                                        .port_min = place->port_min,
                                        .port_max = place->port_max};
    const struct agent_hooks hooks = {.user = s,
                                      .report = on_report,
                                      .stored = on_stored,
                                      .uploaded = on_uploaded,
                                      .told = on_told,
                                      .opened = on_opened};
    struct message answer = {.kind = MESSAGE_BEGUN, .error.status = FLY_OK};

    if (agent_create(&s->agent, &config, &hooks, &answer.error) == FLY_OK) {
        agent_env_key(s->agent, answer.env_key);
        answer.ticket = (uint64_t)agent_database_guard(s->agent) << 32;
    } else {
        answer.ticket = agent_obstacle(config.runtime, config.host_access);
    }
    tell(s, &answer, -1); /* the node says in its log why not */
}

static void store(struct served *s, const struct message *m)
{
    static uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__Workload *workload = NULL;
    struct fly_workload digest;
    struct fly_error error;

    if (workload_check(m->upload.bytes, &arena, &workload, &digest, &error) != FLY_OK) {
        on_stored(s, m->ticket, &error);
    } else if (!agent_store(s->agent, m->upload.subject, &digest, m->upload.bytes, m->upload.env,
                            m->ticket)) {
        (void)fly_error_set(&error, FLY_RESOURCE_EXHAUSTED, "too many concurrent workload uploads");
        on_stored(s, m->ticket, &error);
    }
}

static void upload(struct served *s, const struct message *m)
{
    struct fly_error error;

    if (!agent_upload(s->agent, &m->upload, m->ticket)) {
        (void)fly_error_set(&error, FLY_RESOURCE_EXHAUSTED,
                            "too many concurrent directory uploads");
        on_uploaded(s, m->ticket, 0, &error);
    }
}

static void ask(struct served *s, const struct message *m)
{
    struct agent_told told = {.have = 0};

    if (!agent_ask(s->agent, m->question, &m->upload, m->ticket)) {
        (void)fly_error_set(&told.error, FLY_RESOURCE_EXHAUSTED,
                            "too many concurrent layer uploads");
        on_told(s, m->ticket, &told);
    }
}

static void open_log(struct served *s, const struct message *m)
{
    struct fly_error error;

    if (!agent_log(s->agent, m->step.vm.id, m->ticket)) {
        (void)fly_error_set(&error, FLY_RESOURCE_EXHAUSTED, "too many concurrent log requests");
        on_opened(s, m->ticket, -1, &error);
    }
}

/* False: the connection has to end. */
static bool take(struct served *s, const struct message *m)
{
    if ((m->kind == MESSAGE_BEGIN) != (s->agent == NULL)) {
        return false;
    }
    switch (m->kind) {
    case MESSAGE_BEGIN:
        begin(s, &m->place);
        return true;
    case MESSAGE_WANT:
        if (!agent_want(s->agent, &m->step.vm)) {
            fly_log_warn("agent.full", F_STR("vm", m->step.vm.name));
        }
        return true;
    case MESSAGE_GONE:
        agent_gone(s->agent, m->step.vm.id);
        return true;
    case MESSAGE_SETTLED:
        agent_settled(s->agent);
        return true;
    case MESSAGE_STORE:
        store(s, m);
        return true;
    case MESSAGE_UPLOAD:
        upload(s, m);
        return true;
    case MESSAGE_ASK:
        ask(s, m);
        return true;
    case MESSAGE_LOG:
        open_log(s, m);
        return true;
    case MESSAGE_BEGUN:
    case MESSAGE_REPORT:
    case MESSAGE_STORED:
    case MESSAGE_UPLOADED:
    case MESSAGE_TOLD:
    case MESSAGE_OPENED:
        return false;
    }
    return false;
}

void serve(int fd, const char *dir, const char *runtime)
{
    struct served s = {.fd = fd, .dir = dir, .runtime = runtime};
    uint8_t bytes[MESSAGE_SIZE_MAX];
    struct message m;
    int sent = -1;

    packet_allow(fd, MESSAGE_SIZE_MAX);
    for (;;) {
        ssize_t size = packet_receive(fd, bytes, sizeof bytes, &sent);
        if (sent >= 0) {
            (void)close(sent); /* no message has one */
        }
        if (size < 0 && errno == EINTR) {
            continue;
        }
        if (size <= 0) {
            break;
        }
        if (!message_decode((struct fly_bytes){bytes, (size_t)size}, &m) || !take(&s, &m)) {
            fly_log_warn(
                "agent.refused", F_U64("message", m.kind),
                F_STR("hint",
                      "if flynode and flyagent versions differ: systemctl restart flynode"));
            break;
        }
    }
    (void)shutdown(fd, SHUT_RDWR); /* whoever waits for it to be read goes on */
    agent_destroy(s.agent);
    while (waitpid(-1, NULL, WNOHANG) > 0) { /* what it had started */
    }
}
