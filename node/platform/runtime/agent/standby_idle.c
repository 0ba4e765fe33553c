/*
 * standby_idle - rounds in which nothing was written (node/platform/standby/core/idle.h). They
 * start no process and sync no file.
 *
 * A primary asks its checker (node/platform/runtime/standby/tool/check.h). A standby keeps the
 * confirmed time in memory, and now and then as the time of a file. After a restart, its copy may
 * therefore seem somewhat older than it is, but never newer.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/agent/standby_parts.h"
#include "node/platform/standby/core/idle.h"
#include "proto/base/check.h"
#include "proto/base/sibling.h"

enum { MS_PER_S = 1000, NS_PER_MS = 1000000 };

/* --- the primary --- */

/* It is freed when its process has exited. */
struct checker {
    struct fly_list link;
    struct agent *agent;
    uint64_t group;
    struct child_run child;
    struct loop_watch socket; /* closed: the process is about to exit */
    uint64_t ticket;          /* 0: no question is open */
};

struct confirmation {
    struct fly_list link;
    uint64_t group;
    uint64_t round;
    int64_t time_ms;
};

static void tell_result(struct agent *a, uint64_t ticket, bool unchanged)
{
    Fly__V1__StandbyAnswer answer = FLY__V1__STANDBY_ANSWER__INIT;

    answer.unchanged = unchanged;
    if (ticket != 0) {
        standbys_tell(a, ticket, &answer);
    }
}

/* A question that gets no answer leads to a whole round, which reports the cause. */
static void dismiss(struct checker *c)
{
    loop_close(&c->agent->loop, &c->socket);
    tell_result(c->agent, c->ticket, false);
    c->ticket = 0;
}

static void free_checker(struct checker *c)
{
    fly_list_drop(&c->link);
    loop_close(&c->agent->loop, &c->socket);
    loop_close(&c->agent->loop, &c->child.watch);
    free(c);
}

static void on_checker_exited(struct child_run *child, int status)
{
    struct checker *c = FLY_CONTAINER(child, struct checker, child);

    (void)status;
    dismiss(c);
    free_checker(c);
}

static void on_checker_answered(struct loop_watch *watch, uint32_t events)
{
    struct checker *c = FLY_CONTAINER(watch, struct checker, socket);
    uint8_t unchanged = 0;

    (void)events;
    if (recv(watch->fd, &unchanged, 1, MSG_DONTWAIT) != 1) {
        dismiss(c);
        return;
    }
    tell_result(c->agent, c->ticket, unchanged == 1);
    c->ticket = 0;
}

static struct checker *find_checker(const struct standbys *s, uint64_t group)
{
    for (struct fly_list *at = s->checkers.next; at != &s->checkers; at = at->next) {
        struct checker *c = FLY_CONTAINER(at, struct checker, link);
        if (c->group == group && c->socket.fd >= 0) {
            return c;
        }
    }
    return NULL;
}

/* NULL: it cannot start. */
static struct checker *start_checker(struct agent *a, uint64_t group)
{
    char program[PATH_MAX];
    const char *const argv[] = {program, "--check", a->dir, NULL};
    int ends[2];

    if (!fly_find_sibling("flyvolume", program) ||
        socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
        return NULL;
    }
    struct checker *c = malloc(sizeof *c);
    FLY_CHECK(c != NULL);
    *c = (struct checker){.agent = a,
                          .group = group,
                          .child = {.loop = &a->loop, .watch.fd = -1, .ended = on_checker_exited},
                          .socket = {.fd = -1, .ready = on_checker_answered}};
    fly_list_append(&standbys_of(a)->checkers, &c->link);
    const bool started = loop_watch(&a->loop, &c->socket, ends[0], EPOLLIN) &&
                         child_run_stream(&c->child, argv, "/dev/null", ends[1]);
    (void)close(ends[1]);
    if (!started) {
        free_checker(c);
        return NULL;
    }
    return c;
}

void idle_rounds_check(struct agent *a, uint64_t group, struct fly_bytes packed, uint64_t ticket)
{
    struct checker *c = find_checker(standbys_of(a), group);

    c = c != NULL ? c : start_checker(a, group);
    if (c != NULL && c->ticket == 0 &&
        send(c->socket.fd, packed.data, packed.size, MSG_DONTWAIT | MSG_NOSIGNAL) > 0) {
        c->ticket = ticket;
    } else {
        tell_result(a, ticket, false);
    }
}

/* --- the standby --- */

static struct confirmation *find_confirmation(const struct standbys *s, uint64_t group)
{
    for (struct fly_list *at = s->confirmations.next; at != &s->confirmations; at = at->next) {
        struct confirmation *c = FLY_CONTAINER(at, struct confirmation, link);
        if (c->group == group) {
            return c;
        }
    }
    return NULL;
}

static int64_t stored_time_ms(int dir, const Fly__V1__StandbyRound *round)
{
    char name[LAYOUT_NAME_SIZE];
    struct stat info;

    if (fstatat(dir, layout_name(LAYOUT_CONFIRMED, round->id, name), &info, 0) != 0) {
        return round->time_ms;
    }
    return (int64_t)info.st_mtim.tv_sec * MS_PER_S + info.st_mtim.tv_nsec / NS_PER_MS;
}

/* A new file gets its name last, because it begins with the present time. */
static void store_time(int dir, const Fly__V1__StandbyRound *round)
{
    static const char unnamed[] = LAYOUT_CONFIRMED "new";
    const struct timespec time = {round->time_ms / MS_PER_S, round->time_ms % MS_PER_S * NS_PER_MS};
    const struct timespec times[2] = {time, time};
    char name[LAYOUT_NAME_SIZE];

    if (utimensat(dir, layout_name(LAYOUT_CONFIRMED, round->id, name), times, 0) == 0) {
        return;
    }
    layout_remove(dir, LAYOUT_CONFIRMED);
    if (mknodat(dir, unnamed, S_IFREG | 0600, 0) == 0 && utimensat(dir, unnamed, times, 0) == 0) {
        (void)renameat(dir, unnamed, dir, name);
    }
}

static bool has_images(int dir, const Fly__V1__StandbyCopy *copy)
{
    char path[PATH_MAX];
    bool present = true;

    for (size_t i = 0; present && i < copy->n_volumes; i++) {
        (void)snprintf(path, sizeof path, "volumes/%s/disk", copy->volumes[i]);
        present = faccessat(dir, path, W_OK, 0) == 0;
    }
    return present;
}

static void remember(struct standbys *s, uint64_t group, const Fly__V1__StandbyRound *round)
{
    struct confirmation *c = find_confirmation(s, group);

    if (c == NULL) {
        c = calloc(1, sizeof *c);
        FLY_CHECK(c != NULL);
        c->group = group;
        fly_list_append(&s->confirmations, &c->link);
    }
    c->round = round->id;
    c->time_ms = round->time_ms;
}

void idle_rounds_advance(struct standbys *s, int dir, const Fly__V1__StandbyCopy *copy,
                         int64_t time_ms)
{
    Fly__V1__StandbyRound round = *copy->round;

    round.time_ms = time_ms;
    remember(s, copy->id, &round);
    if (idle_should_store(stored_time_ms(dir, copy->round), time_ms)) {
        store_time(dir, &round);
    }
}

bool idle_rounds_confirm(struct standbys *s, int dir, const Fly__V1__StandbyRound *round)
{
    Fly__V1__StandbyCopy *copy = layout_read(dir);
    const bool accepted = idle_accepts(copy, round) && has_images(dir, copy);

    if (accepted) {
        idle_rounds_advance(s, dir, copy, round->time_ms);
    }
    layout_free(copy);
    return accepted;
}

void idle_rounds_observe(struct standbys *s, int dir, Fly__V1__StandbyCopy *copy)
{
    const struct confirmation *c = find_confirmation(s, copy->id);

    if (copy->role == ROLE_STANDBY && copy->round != NULL) {
        const bool is_known = c != NULL && c->round == copy->round->id;
        copy->round->time_ms = is_known ? c->time_ms : stored_time_ms(dir, copy->round);
    }
}

/* --- their end --- */

static void free_confirmation(struct confirmation *c)
{
    fly_list_drop(&c->link);
    free(c);
}

void idle_rounds_end_checker(struct standbys *s, uint64_t group)
{
    struct checker *checker = find_checker(s, group);

    if (checker != NULL) {
        dismiss(checker);
    }
}

void idle_rounds_close(struct standbys *s)
{
    for (struct fly_list *at = s->checkers.next, *next = NULL; at != &s->checkers; at = next) {
        next = at->next;
        free_checker(FLY_CONTAINER(at, struct checker, link));
    }
    for (struct fly_list *at = s->confirmations.next, *next = NULL; at != &s->confirmations;
         at = next) {
        next = at->next;
        free_confirmation(FLY_CONTAINER(at, struct confirmation, link));
    }
}
