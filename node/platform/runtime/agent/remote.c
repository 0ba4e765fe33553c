#include "node/platform/runtime/agent/remote.h"

#include <errno.h>
#include <pthread.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/platform/runtime/agent/message.h"
#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/base/packet.h"
#include "proto/base/check.h"
#include "proto/base/list.h"
#include "proto/base/log.h"

enum {
    QUEUE_MAX = 4 * AGENT_VMS_MAX, /* messages that flyagent has not read yet */
    TRY_AGAIN_MS = 1000,
};

static const char ended[] =
    "flyagent, which runs VMs on this host, has exited: see systemctl status flyagent";

struct packet {
    struct fly_list link;
    enum message_kind kind;
    uint64_t ticket;
    size_t size;
    uint8_t bytes[];
};

struct remote {
    struct agent_hooks hooks;
    struct message_place place;
    struct loop loop;
    struct loop_watch line; /* the connection */
    struct loop_watch wake;
    struct loop_timer again;
    struct fly_list asked; /* sent jobs that have no answer yet */
    struct fly_error said; /* the last reason, told once */
    pthread_t thread;

    pthread_mutex_t lock; /* for the rest */
    enum agent_phase phase;
    enum runtime_obstacle obstacle;
    uint8_t database_guard;
    uint8_t env_key[ENV_KEY_SIZE]; /* from READY on */
    struct fly_list queue;
    uint32_t queued;
    bool slow; /* something was not taken: what follows would mean something else */
    bool stop;
};

static void lock(struct remote *r)
{
    FLY_CHECK(pthread_mutex_lock(&r->lock) == 0);
}

static void unlock(struct remote *r)
{
    FLY_CHECK(pthread_mutex_unlock(&r->lock) == 0);
}

static void set_phase(struct remote *r, enum agent_phase phase)
{
    lock(r);
    r->phase = phase;
    unlock(r);
    r->hooks.changed(r->hooks.user);
}

/* --- answers --- */

static void answer(struct remote *r, const struct message *m, int fd)
{
    if (m->kind == MESSAGE_STORED) {
        r->hooks.stored(r->hooks.user, m->ticket, &m->error);
    } else if (m->kind == MESSAGE_UPLOADED) {
        r->hooks.uploaded(r->hooks.user, m->ticket, m->have, &m->error);
    } else if (m->kind == MESSAGE_TOLD) {
        const struct agent_told told = {
            .error = m->error, .have = m->have, .comes = m->comes, .bytes = m->upload.bytes};
        r->hooks.told(r->hooks.user, m->ticket, &told);
    } else {
        r->hooks.opened(r->hooks.user, m->ticket, fd, &m->error);
    }
}

/* 0: it has none. */
static enum message_kind answer_of(enum message_kind job)
{
    return job == MESSAGE_STORE    ? MESSAGE_STORED
           : job == MESSAGE_UPLOAD ? MESSAGE_UPLOADED
           : job == MESSAGE_ASK    ? MESSAGE_TOLD
           : job == MESSAGE_LOG    ? MESSAGE_OPENED
                                   : 0;
}

/* False: nobody asked. */
static bool take_answer(struct remote *r, struct message *m, int fd)
{
    if (m->kind == MESSAGE_OPENED && (m->ticket == AGENT_LINK || m->ticket == AGENT_PACKETS) &&
        fd >= 0) {
        answer(r, m, fd); /* these have no job */
        return true;
    }
    for (struct fly_list *at = r->asked.next; at != &r->asked; at = at->next) {
        struct packet *job = FLY_CONTAINER(at, struct packet, link);
        if (job->ticket == m->ticket && answer_of(job->kind) == m->kind) {
            fly_list_drop(&job->link);
            free(job);
            if (m->kind == MESSAGE_OPENED && fd < 0 && m->error.status == FLY_OK) {
                (void)fly_error_set(&m->error, FLY_INTERNAL, "flyagent sent no connection");
            }
            answer(r, m, fd);
            return true;
        }
    }
    return false;
}

/* --- the connection --- */

static void say(struct remote *r, const struct fly_error *error)
{
    if (strcmp(r->said.text, error->text) != 0) {
        fly_log_warn(
            "agent.away", F_STR("error", error->text),
            F_STR("effect", "running VMs are unaffected, but no new VMs can start on this host"));
        r->said = *error;
    }
}

static void free_packets(struct fly_list *list)
{
    for (struct fly_list *at = list->next, *next; at != list; at = next) {
        next = at->next;
        free(FLY_CONTAINER(at, struct packet, link));
    }
    fly_list_init(list);
}

/* All that was asked gets its answer, and nothing more is taken. */
static void end(struct remote *r, const struct fly_error *why)
{
    lock(r);
    r->phase = AGENT_LOST;
    unlock(r);
    struct fly_list *lists[] = {&r->asked, &r->queue};
    for (size_t i = 0; i < FLY_ARRAY_COUNT(lists); i++) {
        for (struct fly_list *at = lists[i]->next; at != lists[i]; at = at->next) {
            const struct packet *p = FLY_CONTAINER(at, struct packet, link);
            const struct message m = {
                .kind = answer_of(p->kind), .ticket = p->ticket, .error = *why};
            if (m.kind != 0) {
                answer(r, &m, -1);
            }
        }
        free_packets(lists[i]);
    }
    r->loop.ended = true;
    r->hooks.changed(r->hooks.user);
}

static void lose(struct remote *r, const char *words)
{
    struct fly_error why;

    (void)fly_error_set(&why, FLY_UNAVAILABLE, "%s", words);
    say(r, &why);
    loop_close(&r->loop, &r->line);
    if (r->phase == AGENT_COMES) {
        loop_set(&r->loop, &r->again, TRY_AGAIN_MS);
    } else {
        end(r, &why);
    }
}

/* False: it is none of those that flyagent may send now. */
static bool take(struct remote *r, struct message *m, int fd)
{
    switch (m->kind) {
    case MESSAGE_BEGUN:
        lock(r);
        r->obstacle = (enum runtime_obstacle)(uint32_t)m->ticket;
        r->database_guard = (uint8_t)(m->ticket >> 32);
        unlock(r);
        if (m->error.status != FLY_OK) {
            r->hooks.changed(r->hooks.user);
            lose(r, m->error.text);
        } else {
            fly_log_info("agent.ready", F_STR("socket", AGENT_SOCKET));
            lock(r);
            memcpy(r->env_key, m->env_key, sizeof r->env_key);
            unlock(r);
            set_phase(r, AGENT_READY);
        }
        return true;
    case MESSAGE_REPORT:
        r->hooks.report(r->hooks.user, &m->step);
        return true;
    case MESSAGE_STORED:
    case MESSAGE_UPLOADED:
    case MESSAGE_TOLD:
    case MESSAGE_OPENED:
        return take_answer(r, m, fd);
    case MESSAGE_BEGIN:
    case MESSAGE_WANT:
    case MESSAGE_GONE:
    case MESSAGE_SETTLED:
    case MESSAGE_STORE:
    case MESSAGE_UPLOAD:
    case MESSAGE_ASK:
    case MESSAGE_LOG:
        return false;
    }
    return false;
}

/* Until the socket is full. */
static void send_queue(struct remote *r)
{
    for (;;) {
        lock(r);
        struct packet *p =
            fly_list_empty(&r->queue) ? NULL : FLY_CONTAINER(r->queue.next, struct packet, link);
        unlock(r);
        if (p == NULL) {
            loop_change(&r->loop, &r->line, EPOLLIN);
            return;
        }
        if (!packet_send(r->line.fd, (struct fly_bytes){p->bytes, p->size}, -1)) {
            if (errno == EAGAIN) {
                loop_change(&r->loop, &r->line, EPOLLIN | EPOLLOUT);
            } else {
                lose(r, errno == EPIPE ? ended : strerror(errno));
            }
            return;
        }
        lock(r);
        fly_list_drop(&p->link);
        r->queued--;
        unlock(r);
        if (answer_of(p->kind) != 0) {
            fly_list_append(&r->asked, &p->link);
        } else {
            free(p);
        }
    }
}

static void on_line(struct loop_watch *watch, uint32_t events)
{
    struct remote *r = FLY_CONTAINER(watch, struct remote, line);
    uint8_t bytes[MESSAGE_SIZE_MAX];
    struct message m;
    int fd = -1;

    if ((events & EPOLLOUT) != 0) {
        send_queue(r); /* what can be read is told again */
        return;
    }
    ssize_t size = packet_receive(watch->fd, bytes, sizeof bytes, &fd);
    if (size < 0 && errno == EAGAIN) {
        return;
    }
    if (size <= 0) {
        lose(r, ended);
    } else if (!message_decode((struct fly_bytes){bytes, (size_t)size}, &m) || !take(r, &m, fd)) {
        if (fd >= 0) {
            (void)close(fd);
        }
        lose(r, "flyagent and flynode versions differ: sudo systemctl restart flyagent flynode");
    }
}

static bool dial(struct remote *r)
{
    const struct sockaddr_un to = {.sun_family = AF_UNIX, .sun_path = AGENT_SOCKET};
    const struct message begin = {.kind = MESSAGE_BEGIN, .place = r->place};
    uint8_t bytes[MESSAGE_SIZE_MAX];
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd < 0 || !loop_watch(&r->loop, &r->line, fd, EPOLLIN)) {
        return false;
    }
    packet_allow(fd, MESSAGE_SIZE_MAX);
    return connect(fd, (const struct sockaddr *)&to, sizeof to) == 0 &&
           packet_send(fd, (struct fly_bytes){bytes, message_encode(&begin, bytes)}, -1);
}

static void on_again(struct loop_timer *timer)
{
    struct remote *r = FLY_CONTAINER(timer, struct remote, again);
    char words[128];

    if (!dial(r)) {
        (void)snprintf(words, sizeof words, "%s: %s: sudo systemctl start flyagent", AGENT_SOCKET,
                       strerror(errno));
        lose(r, words);
    }
}

static void on_wake(struct loop_watch *watch, uint32_t events)
{
    struct remote *r = FLY_CONTAINER(watch, struct remote, wake);
    eventfd_t count = 0;

    (void)events;
    (void)eventfd_read(watch->fd, &count);
    lock(r);
    bool stop = r->stop;
    bool slow = r->slow;
    unlock(r);
    if (stop) {
        r->loop.ended = true;
    } else if (slow) {
        lose(r, "flyagent is not reading requests: sudo systemctl restart flyagent");
    } else if (r->phase == AGENT_READY) {
        send_queue(r);
    }
}

static void *run(void *user)
{
    struct remote *r = user;

    loop_set(&r->loop, &r->again, 0);
    loop_run(&r->loop);
    return NULL;
}

/* --- its beginning and its end --- */

static void release(struct remote *r)
{
    loop_close(&r->loop, &r->line);
    loop_close(&r->loop, &r->wake);
    if (r->loop.epoll >= 0) {
        (void)close(r->loop.epoll);
    }
    free_packets(&r->asked);
    free_packets(&r->queue);
    (void)pthread_mutex_destroy(&r->lock);
    free(r);
}

static void tell_text(char *out, size_t max, const char *text)
{
    (void)fly_copy_string(out, max, text != NULL ? text : "");
}

enum fly_status remote_create(struct remote **out, const struct agent_config *config,
                              const struct agent_hooks *hooks, struct fly_error *error)
{
    struct remote *r = calloc(1, sizeof *r);
    int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);

    FLY_CHECK(r != NULL && pthread_mutex_init(&r->lock, NULL) == 0);
    r->hooks = *hooks;
    r->phase = AGENT_COMES;
    r->place = (struct message_place){.port_min = config->port_min, .port_max = config->port_max};
    tell_text(r->place.region, sizeof r->place.region, config->region);
    tell_text(r->place.machine, sizeof r->place.machine, config->machine);
    tell_text(r->place.bind, sizeof r->place.bind, config->bind);
    fly_list_init(&r->asked);
    fly_list_init(&r->queue);
    r->line = (struct loop_watch){.fd = -1, .ready = on_line};
    r->wake = (struct loop_watch){.fd = -1, .ready = on_wake};
    r->again.due = on_again;
    if (!loop_init(&r->loop) || fd < 0 || !loop_watch(&r->loop, &r->wake, fd, EPOLLIN) ||
        pthread_create(&r->thread, NULL, run, r) != 0) {
        release(r);
        return fly_error_set(error, FLY_RESOURCE_EXHAUSTED, "agent: %s", strerror(errno));
    }
    *out = r;
    return FLY_OK;
}

void remote_destroy(struct remote *r)
{
    lock(r);
    r->stop = true;
    unlock(r);
    FLY_CHECK(eventfd_write(r->wake.fd, 1) == 0);
    FLY_CHECK(pthread_join(r->thread, NULL) == 0);
    release(r);
}

/* --- what the node says --- */

enum agent_phase remote_phase(struct remote *r)
{
    lock(r);
    enum agent_phase phase = r->phase;
    unlock(r);
    return phase;
}

enum runtime_obstacle remote_obstacle(struct remote *r)
{
    lock(r);
    const enum runtime_obstacle obstacle = r->obstacle;
    unlock(r);
    return obstacle;
}

uint8_t remote_database_guard(struct remote *r)
{
    lock(r);
    const uint8_t guard = r->database_guard;
    unlock(r);
    return guard;
}

void remote_env_key(struct remote *r, uint8_t out[static ENV_KEY_SIZE])
{
    lock(r);
    memcpy(out, r->env_key, sizeof r->env_key);
    unlock(r);
}

static bool put(struct remote *r, const struct message *m)
{
    uint8_t bytes[MESSAGE_SIZE_MAX];
    size_t size = message_encode(m, bytes);
    struct packet *p = malloc(sizeof *p + size);

    FLY_CHECK(p != NULL);
    *p = (struct packet){.kind = m->kind, .ticket = m->ticket, .size = size};
    memcpy(p->bytes, bytes, size);
    lock(r);
    r->slow = r->slow || r->queued == QUEUE_MAX;
    bool ok = r->phase == AGENT_READY && !r->slow;
    if (ok) {
        fly_list_append(&r->queue, &p->link);
        r->queued++;
    }
    unlock(r);
    FLY_CHECK(eventfd_write(r->wake.fd, 1) == 0);
    if (!ok) {
        free(p);
    }
    return ok;
}

bool remote_want(struct remote *r, const struct agent_vm *vm)
{
    return put(r, &(struct message){.kind = MESSAGE_WANT, .step.vm = *vm});
}

void remote_gone(struct remote *r, uint64_t vm)
{
    (void)put(r, &(struct message){.kind = MESSAGE_GONE, .step.vm.id = vm});
}

void remote_settled(struct remote *r)
{
    (void)put(r, &(struct message){.kind = MESSAGE_SETTLED});
}

bool remote_store(struct remote *r, const struct agent_upload *description, uint64_t ticket)
{
    return put(r,
               &(struct message){.kind = MESSAGE_STORE, .ticket = ticket, .upload = *description});
}

bool remote_upload(struct remote *r, const struct agent_upload *part, uint64_t ticket)
{
    return put(r, &(struct message){.kind = MESSAGE_UPLOAD, .ticket = ticket, .upload = *part});
}

bool remote_ask(struct remote *r, enum agent_question question, const struct agent_upload *about,
                uint64_t ticket)
{
    return put(r,
               &(struct message){
                   .kind = MESSAGE_ASK, .ticket = ticket, .question = question, .upload = *about});
}

bool remote_log(struct remote *r, uint64_t vm, uint64_t ticket)
{
    return put(r, &(struct message){.kind = MESSAGE_LOG, .ticket = ticket, .step.vm.id = vm});
}
