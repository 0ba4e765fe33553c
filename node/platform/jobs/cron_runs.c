#include "node/platform/jobs/cron_runs.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/cluster/peers/ends.h"
#include "node/platform/apps/host/run_notes.h"
#include "node/platform/platform_base/handler.h"
#include "proto/base/check.h"
#include "proto/model/app_cron.h"

enum { LINE_SIZE = 1024 };

struct cron_run {
    struct fly_list link;
    struct cron_runs *all;
    struct front *front;
    struct run_note *note;
    enum run_end end;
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
    run_notes_end(r->front, r->note, r->end);
    r->ended(r->user, r->context, code, fault);
    end_close(&r->keeper);
    ends_leave(&r->ends);
}

/* `told` is NULL if the keeper has exited. A run that exits with 0 after its signal has finished.
 */
static enum run_end end_of(const json_t *told)
{
    const json_t *code = json_object_get(told, "exit_code");

    if (json_is_true(json_object_get(told, "timed_out"))) {
        return RUN_END_TIMED_OUT;
    }
    const bool stopped = told == NULL || json_is_true(json_object_get(told, "stopped"));
    return stopped && (code == NULL || json_integer_value(code) != 0) ? RUN_END_STOPPED
                                                                      : RUN_END_OWN;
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
    const bool refused = json_is_false(json_object_get(told, "running"));
    r->end = end_of(told);
    if (r->end == RUN_END_TIMED_OUT) {
        fault = "the run was cut off, because it did not exit within the stop timeout";
    } else if (r->end == RUN_END_STOPPED) {
        fault = code != NULL ? "the run was cut off by the stop signal"
                             : "the VM stopped while the command was running";
    }
    finish(r, refused ? CRON_NOT_BEGUN : (uint32_t)json_integer_value(code), fault);
    json_decref(told);
}

/* The shell would die of the stop signal. With this trap it waits for its command, and goes on only
 * if that command has succeeded, so its exit code says whether the run has finished. */
#define STOP_TRAP "trap 'fly_code=$?; [ $fly_code = 0 ] || exit $fly_code' ${FLY_STOP_SIGNAL:-15}; "

static bool ask(const struct cron_run *r, int fd)
{
    char line[LINE_SIZE];
    const int size =
        snprintf(line, sizeof line,
                 "{\"do\":\"exec\",\"log\":\"cron %s begins\",\"command\":[\"sh\",\"-c\","
                 "\"" STOP_TRAP "eval \\\"${" APP_CRON_VARIABLE "%s?not in this release}\\\"\"]}\n",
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

bool cron_runs_begin(struct front *f, uint64_t vm, const char *entry, cron_ended *ended, void *user,
                     uint64_t context)
{
    struct cron_runs *all = f->config.platform->cron_runs;
    const uint64_t ticket = CRON_TICKET | ++all->next_id;

    FLY_CHECK(app_cron_name_ok(entry));
    if (!has_capacity(all, vm) || !all->open(all->user, vm, ticket)) {
        return false;
    }
    struct cron_run *r = malloc(sizeof *r);
    FLY_CHECK(r != NULL);
    *r = (struct cron_run){.all = all,
                           .front = f,
                           .note = run_notes_begin(f, vm, entry),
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
