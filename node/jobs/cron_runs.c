#include "node/jobs/cron_runs.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/cluster/peers/ends.h"
#include "proto/base/check.h"
#include "proto/model/app_cron.h"
#include "proto/model/compat/sentences.h"

enum { LINE_SIZE = 1024 };

struct cron_run {
    struct fly_list link;
    struct cron_runs *all;
    uint64_t ticket;
    uint64_t vm;
    char entry[APP_CRON_NAME_SIZE];
    cron_ended *ended;
    void *user;
    uint64_t context;
    struct ends ends;
    struct end keeper;
    size_t size;
    char line[LINE_SIZE]; /* what the keeper says */
};

static void on_gone(struct ends *ends)
{
    free(FLY_CONTAINER(ends, struct cron_run, ends));
}

static void finish(struct cron_run *r, uint32_t code, const char *fault)
{
    fly_list_drop(&r->link);
    r->all->count--;
    r->ended(r->user, r->context, code, fault);
    end_close(&r->keeper);
    ends_leave(&r->ends);
}

static void on_keeper(struct end *keeper)
{
    struct cron_run *r = FLY_CONTAINER(keeper, struct cron_run, keeper);
    const ssize_t got = recv(keeper->fd, r->line + r->size, LINE_SIZE - r->size, MSG_DONTWAIT);

    r->size += got > 0 ? (size_t)got : 0;
    if (memchr(r->line, '\n', r->size) == NULL && (got > 0 || (got < 0 && errno == EAGAIN))) {
        return;
    }
    json_t *told = json_loadb(r->line, r->size, JSON_DISABLE_EOF_CHECK, NULL);
    const json_t *code = json_object_get(told, "exit_code");
    const char *fault = json_string_value(json_object_get(told, "error"));
    const json_t *running = json_object_get(told, "running");
    const bool refused =
        running != NULL ? json_is_false(running) : fault != NULL && compat_keeper_is_stopped(fault);
    finish(r, refused ? CRON_NOT_BEGUN : (uint32_t)json_integer_value(code),
           code != NULL    ? NULL
           : fault != NULL ? fault
                           : "the VM stopped while the command was running");
    json_decref(told);
}

static bool ask(const struct cron_run *r, int fd)
{
    char line[LINE_SIZE];
    const int size =
        snprintf(line, sizeof line,
                 "{\"do\":\"exec\",\"log\":\"cron %s begins\",\"command\":[\"sh\",\"-c\","
                 "\"eval \\\"${" APP_CRON_VARIABLE "%s?not in this release}\\\"\"]}\n",
                 r->entry, r->entry);

    return send(fd, line, (size_t)size, MSG_DONTWAIT | MSG_NOSIGNAL) == size;
}

void cron_runs_opened(struct cron_runs *all, uint64_t ticket, int fd, const struct fly_error *error)
{
    for (struct fly_list *at = all->live.next; at != &all->live; at = at->next) {
        struct cron_run *r = FLY_CONTAINER(at, struct cron_run, link);
        if (r->ticket != ticket) {
            continue;
        }
        end_open(&r->keeper, fd);
        if (fd >= 0 && ask(r, fd)) {
            end_wait(&r->keeper, UV_READABLE);
        } else {
            finish(r, CRON_NOT_BEGUN, fd < 0 ? error->text : "the VM's keeper is not listening");
        }
        return;
    }
    if (fd >= 0) {
        (void)close(fd); /* the node is stopping */
    }
}

static bool has_capacity(const struct cron_runs *all, uint64_t vm)
{
    uint32_t own = 0;

    for (struct fly_list *at = all->live.next; at != &all->live; at = at->next) {
        own += FLY_CONTAINER(at, struct cron_run, link)->vm == vm;
    }
    return own < CRON_RUNS_RESERVED || all->count < CRON_RUNS_MAX;
}

bool cron_runs_begin(struct cron_runs *all, uint64_t vm, const char *entry, cron_ended *ended,
                     void *user, uint64_t context)
{
    const uint64_t ticket = CRON_TICKET | ++all->next_id;

    FLY_CHECK(app_cron_name_ok(entry));
    if (!has_capacity(all, vm) || !all->open(all->user, vm, ticket)) {
        return false;
    }
    struct cron_run *r = malloc(sizeof *r);
    FLY_CHECK(r != NULL);
    *r = (struct cron_run){.all = all,
                           .ticket = ticket,
                           .vm = vm,
                           .ended = ended,
                           .user = user,
                           .context = context,
                           .ends = {.loop = all->loop, .gone = on_gone},
                           .keeper = {.of = &r->ends, .ready = on_keeper, .fd = -1}};
    (void)fly_copy_string(r->entry, sizeof r->entry, entry);
    fly_list_append(&all->live, &r->link);
    all->count++;
    return true;
}

void cron_runs_stop(struct cron_runs *all)
{
    for (struct fly_list *at = all->live.next, *next = NULL; at != &all->live; at = next) {
        next = at->next;
        finish(FLY_CONTAINER(at, struct cron_run, link), 0, "the VM's node stopped");
    }
}
