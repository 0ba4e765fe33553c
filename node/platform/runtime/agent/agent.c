#include "node/platform/runtime/agent/agent.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/agent/disk/monitor.h"
#include "node/platform/runtime/agent/disk_answer.h"
#include "node/platform/runtime/agent/pressure/pressure.h"
#include "node/platform/runtime/agent/probe.h"
#include "node/platform/runtime/agent/renewals.h"
#include "node/platform/runtime/agent/standbys.h"
#include "node/platform/runtime/agent/usage.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/clock_watch.h"

/* A question from another thread, to be answered by a hook. */
struct job {
    struct fly_list link;
    enum { JOB_STORE, JOB_UPLOAD, JOB_ASK, JOB_DIAL } kind;
    uint64_t ticket;
    uint64_t vm;                  /* DIAL */
    enum agent_question question; /* ASK */
    struct agent_upload upload;   /* STORE: subject, digest, bytes and env only */
    uint8_t bytes[];
};

static void lock(struct agent *a)
{
    FLY_CHECK(pthread_mutex_lock(&a->lock) == 0);
}

/* … and has the thread look at what changed. */
static void unlock_and_wake(struct agent *a)
{
    FLY_CHECK(pthread_mutex_unlock(&a->lock) == 0);
    FLY_CHECK(eventfd_write(a->wake.fd, 1) == 0);
}

static void unlock(struct agent *a)
{
    FLY_CHECK(pthread_mutex_unlock(&a->lock) == 0);
}

/* --- its thread --- */

static bool next_step(struct agent *a, int64_t now_ms, struct agent_step *step, int64_t *due_ms)
{
    lock(a);
    bool more = agent_core_next(a->core, now_ms, step, due_ms);
    unlock(a);
    return more;
}

static void on_step(struct loop_timer *timer)
{
    struct agent *a = FLY_CONTAINER(timer, struct agent, step);
    int64_t now_ms = fly_clock_boot_ms();
    struct agent_step step;
    int64_t due_ms = -1;

    while (next_step(a, now_ms, &step, &due_ms)) {
        if (step.action == AGENT_REPORT || step.action == AGENT_DESTROY) {
            a->hooks.report(a->hooks.user, &step);
        } else {
            local_obey(a, &step);
        }
    }
    if (due_ms >= 0 && fly_list_empty(&timer->link)) { /* a step may have brought news already */
        loop_set(&a->loop, timer, due_ms - now_ms);
    }
}

static void on_sweep(struct loop_timer *timer)
{
    struct agent *a = FLY_CONTAINER(timer, struct agent, sweep);

    lock(a);
    bool settled = a->settled;
    unlock(a);
    if (settled) {
        releases_sweep(a);
        repack_close(a);
        folders_sweep(a);
        layers_sweep(a);
        images_sweep(a);
        build_caches_sweep(a);
    }
    retained_logs_expire(&a->logs);
    loop_set(&a->loop, timer, AGENT_UNUSED_S * 1000);
}

static void answer(struct agent *a, const struct job *job)
{
    if (job->question <= AGENT_LAYER_GET) {
        layers_answer(a, job->question, &job->upload, job->ticket);
    } else if (job->question == AGENT_USAGE) {
        const struct fly_writer used = usage_measure(a->vms.fd, job->upload.bytes, AGENT_USAGE_MAX);
        a->hooks.told(a->hooks.user, job->ticket,
                      &(struct agent_told){.bytes = {used.data, used.size}});
        free(used.data);
    } else if (job->question == AGENT_LOGS) {
        retained_logs_answer(a, job->upload.bytes, job->ticket);
    } else if (job->question == AGENT_VOLUMES || job->question == AGENT_TRANSFER) {
        volumes_answer(a, job->question, &job->upload, job->ticket);
    } else if (job->question == AGENT_RELEASES) {
        releases_answer(a, job->upload.bytes, job->ticket);
    } else if (job->question == AGENT_STANDBY) {
        standbys_answer(a, job->upload.bytes, job->ticket);
    } else if (job->question == AGENT_TRASH) {
        trash_answer(a, &job->upload, job->ticket);
    } else if (job->question == AGENT_LAN_LIMIT || job->question == AGENT_PORT_GUARD) {
        port_files_answer(a, job->question, job->upload.bytes, job->ticket);
    } else if (job->question == AGENT_NETWORK) {
        network_answer(a, job->upload.bytes, job->ticket);
    } else if (job->question == AGENT_BUILD_CACHES || job->question == AGENT_BUILD_CACHES_DELETE) {
        build_caches_answer(a, job->upload.bytes, job->question != AGENT_BUILD_CACHES, job->ticket);
    } else if (job->question == AGENT_LINKS) {
        store_answer_links(a, &job->upload.digest, job->ticket);
    } else if (job->question == AGENT_OLD_PROCESSES) {
        old_processes_answer(a, job->ticket);
    } else if (job->question == AGENT_EXPECT_VOLUMES) {
        volumes_expect(a, job->upload.bytes, job->ticket);
    } else if (job->question == AGENT_VANISHED_VOLUMES) {
        volumes_tell_vanished(a, job->upload.offset, job->ticket);
    } else if (job->question == AGENT_STAGE) {
        stage_answer(a, job->upload.bytes, job->ticket);
    } else if (job->question == AGENT_FOLDER_GET) {
        repack_answer(a, job->upload.bytes, job->ticket);
    } else if (job->question == AGENT_FOLDER_PUT) {
        struct agent_told told = {.error.status = FLY_OK};
        (void)folders_take(a, &job->upload, &told.have, &told.error);
        a->hooks.told(a->hooks.user, job->ticket, &told);
    } else {
        images_answer(a, job->question == AGENT_IMAGES_PRUNE, job->ticket);
    }
}

static void do_job(struct agent *a, const struct job *job)
{
    struct fly_error error = {.status = FLY_OK};

    if (job->kind == JOB_STORE) {
        stage_launch(a, &job->upload, &error);
        a->hooks.stored(a->hooks.user, job->ticket, &error);
    } else if (job->kind == JOB_UPLOAD) {
        uint64_t have = 0;
        (void)folders_take(a, &job->upload, &have, &error);
        a->hooks.uploaded(a->hooks.user, job->ticket, have, &error);
    } else if (job->kind == JOB_ASK) {
        answer(a, job);
    } else {
        int fd = local_dial(a, job->vm);
        if (fd < 0) {
            (void)fly_error_set(&error, FLY_UNAVAILABLE,
                                "this VM has no running keeper on its host: %s", strerror(errno));
        } else if (local_has_old_keeper(a, job->vm)) {
            (void)fly_error_set(&error, FLY_UNIMPLEMENTED, "the keeper is too old");
        }
        a->hooks.opened(a->hooks.user, job->ticket, fd, &error);
    }
}

static struct job *take_job(struct agent *a)
{
    struct job *job = NULL;

    lock(a);
    if (!fly_list_empty(&a->jobs) && !a->stop) {
        job = FLY_CONTAINER(a->jobs.next, struct job, link);
        fly_list_drop(&job->link);
        a->job_count--;
    }
    unlock(a);
    return job;
}

static void on_wake(struct loop_watch *watch, uint32_t events)
{
    struct agent *a = FLY_CONTAINER(watch, struct agent, wake);
    eventfd_t count = 0;

    (void)events;
    (void)eventfd_read(watch->fd, &count);
    struct job *job = take_job(a);
    if (job != NULL) { /* the next one waits its turn: folders that are sent have many */
        do_job(a, job);
        free(job);
        FLY_CHECK(eventfd_write(watch->fd, 1) == 0);
    }
    lock(a);
    a->loop.ended = a->stop;
    unlock(a);
    loop_set(&a->loop, &a->step, 0);
}

static void *run(void *user)
{
    struct agent *a = user;

    volumes_begin(a);
    build_caches_start(a);
    trash_start(a);
    local_scan(a);
    loop_set(&a->loop, &a->sweep, AGENT_UNUSED_S * 1000);
    loop_run(&a->loop);
    written_close(a);
    trash_stop(a);
    loop_close(&a->loop, &a->deletes_caches.watch);
    return NULL;
}

/* --- its beginning and its end --- */

static char *copy_text(const char *text)
{
    char *copy = text != NULL ? strdup(text) : NULL;

    FLY_CHECK(copy != NULL || text == NULL);
    return copy;
}

static enum fly_status open_folders(struct agent *a, const char *dir, struct fly_error *error)
{
    if (realpath(dir, a->dir) == NULL) {
        return fly_error_set(error, FLY_UNAVAILABLE, "%s: %s", dir, strerror(errno));
    }
    struct folder parent = folder_part(a->dir);
    enum fly_status status = store_open(&a->workloads, &parent, "workloads", error);
    status = status == FLY_OK ? store_open(&a->vms, &parent, "vms", error) : status;
    status = status == FLY_OK ? store_open(&a->folders.dir, &parent, "folders", error) : status;
    status = status == FLY_OK ? layers_open(a, &parent, error) : status;
    status = status == FLY_OK ? store_open(&a->volumes.dir, &parent, "volumes", error) : status;
    status = status == FLY_OK ? variables_open(a, &parent, error) : status;
    status = status == FLY_OK ? retained_logs_open(&a->logs, &parent, error) : status;
    folder_close(&parent);
    return status;
}

static bool open_loop(struct agent *a)
{
    int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);

    a->step.due = on_step;
    a->sweep.due = on_sweep;
    a->database_guard = (uint8_t)probe_database_guard();
    a->wake.ready = on_wake;
    return fd >= 0 && loop_init(&a->loop) && loop_watch(&a->loop, &a->wake, fd, EPOLLIN) &&
           link_socket_open(a);
}

static bool start_threads(struct agent *a)
{
    sigset_t all;
    sigset_t before;

    a->renewals = renewals_create(a);
    if (a->renewals == NULL) {
        return false;
    }
    (void)sigfillset(&all); /* the node's signals stay its loop's */
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    bool started = pthread_create(&a->thread, NULL, run, a) == 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return started;
}

static void release(struct agent *a)
{
    renewals_destroy(a->renewals);
    for (struct fly_list *at = a->locals.next, *next; at != &a->locals; at = next) {
        next = at->next;
        local_free(FLY_CONTAINER(at, struct local, link));
    }
    for (struct fly_list *at = a->jobs.next, *next; at != &a->jobs; at = next) {
        next = at->next;
        free(FLY_CONTAINER(at, struct job, link));
    }
    repack_close(a);
    folders_close(a);
    layers_close(a);
    volumes_close(a);
    standbys_close(a);
    network_close(a);
    retained_logs_close(&a->logs);
    loop_close(&a->loop, &a->wake);
    loop_close(&a->loop, &a->links);
    if (a->loop.epoll >= 0) {
        (void)close(a->loop.epoll);
    }
    store_fini(a);
    folder_close(&a->vms);
    free((char *)a->config.runtime);
    free((char *)a->config.host_access);
    free((char *)a->config.useless);
    free((char *)a->config.bind);
    free((char *)a->config.region);
    free((char *)a->config.machine);
    (void)pthread_mutex_destroy(&a->lock);
    explicit_bzero(a->env_secret, sizeof a->env_secret);
    free(a->core);
    free(a);
}

static enum fly_status create_here(struct agent **out, const struct agent_config *config,
                                   const struct agent_hooks *hooks, struct fly_error *error)
{
    struct agent *a = calloc(1, sizeof *a);
    void *core = calloc(1, agent_core_size());

    FLY_CHECK(a != NULL && core != NULL && config->port_min != 0 &&
              config->port_min <= config->port_max);
    FLY_CHECK(pthread_mutex_init(&a->lock, NULL) == 0);
    a->core = agent_core_init(core);
    a->config = *config;
    a->config.runtime = copy_text(config->runtime);
    a->config.host_access = copy_text(config->host_access);
    a->config.useless = copy_text(config->useless);
    a->config.bind = copy_text(config->bind);
    a->config.region = copy_text(config->region);
    a->config.machine = copy_text(config->machine);
    a->hooks = *hooks;
    a->loop.epoll = -1;
    a->wake.fd = a->links.fd = -1;
    a->workloads = a->vms = (struct folder){.fd = -1, .lock_fd = -1};
    fly_list_init(&a->locals);
    fly_list_init(&a->jobs);
    folders_init(a);
    layers_init(a);
    volumes_init(a);
    retained_logs_init(&a->logs);
    state_read_boot_id(a->boot_id);
    enum fly_status status = programs_find(a, config, error);
    clock_watch_open(config->dir);
    status = status == FLY_OK ? open_folders(a, config->dir, error) : status;
    if (status == FLY_OK && !(open_loop(a) && start_threads(a))) {
        status = fly_error_set(error, FLY_RESOURCE_EXHAUSTED, "agent: %s", strerror(errno));
    }
    if (status != FLY_OK) {
        clock_watch_close();
        release(a);
        return status;
    }
    a->pressure = pressure_create(a->vms.fd);
    *out = a;
    return FLY_OK;
}

enum fly_status agent_create(struct agent **out, const struct agent_config *config,
                             const struct agent_hooks *hooks, struct fly_error *error)
{
    if (geteuid() == 0) {
        return create_here(out, config, hooks, error);
    }
    struct agent *a = calloc(1, sizeof *a);
    FLY_CHECK(a != NULL);
    enum fly_status status = remote_create(&a->remote, config, hooks, error);
    if (status != FLY_OK) {
        free(a);
        return status;
    }
    *out = a;
    return FLY_OK;
}

void agent_destroy(struct agent *a)
{
    if (a == NULL) {
        return;
    }
    if (a->remote != NULL) {
        remote_destroy(a->remote);
        free(a);
        return;
    }
    lock(a);
    a->stop = true;
    unlock_and_wake(a);
    FLY_CHECK(pthread_join(a->thread, NULL) == 0);
    clock_watch_close();
    pressure_destroy(a->pressure);
    disk_monitor_destroy(a->disk);
    release(a);
}

/* --- what other threads say --- */

enum agent_phase agent_phase(struct agent *a)
{
    return a->remote != NULL ? remote_phase(a->remote) : AGENT_READY;
}

void agent_env_key(struct agent *a, uint8_t out[static ENV_KEY_SIZE])
{
    if (a->remote != NULL) {
        remote_env_key(a->remote, out);
    } else {
        memcpy(out, a->env_key, ENV_KEY_SIZE);
    }
}

bool agent_want(struct agent *a, const struct agent_vm *vm)
{
    if (a->remote != NULL) {
        return remote_want(a->remote, vm);
    }
    lock(a);
    bool ok = agent_core_want(a->core, vm, fly_clock_boot_ms());
    unlock_and_wake(a);
    if (vm->lease_ms != 0) {
        renewals_wake(a->renewals);
    }
    pressure_track(a->pressure, vm->id, RESERVED(vm).memory_bytes, vm->memory_bytes,
                   vm->machine_memory_bytes);
    return ok;
}

void agent_gone(struct agent *a, uint64_t vm)
{
    if (a->remote != NULL) {
        remote_gone(a->remote, vm);
        return;
    }
    lock(a);
    agent_core_gone(a->core, vm, fly_clock_boot_ms());
    unlock_and_wake(a);
    pressure_forget(a->pressure, vm);
}

void agent_settled(struct agent *a)
{
    if (a->remote != NULL) {
        remote_settled(a->remote);
        return;
    }
    lock(a);
    agent_core_settle(a->core);
    a->settled = true;
    unlock_and_wake(a);
}

static bool add_job(struct agent *a, struct job *job)
{
    lock(a);
    bool ok = a->job_count < AGENT_JOBS_MAX;
    if (ok) {
        a->job_count++;
        fly_list_append(&a->jobs, &job->link);
    }
    unlock_and_wake(a);
    if (!ok) {
        free(job);
    }
    return ok;
}

static struct job *make_job(int kind, const struct agent_upload *part, uint64_t ticket)
{
    struct job *job = malloc(sizeof *job + part->bytes.size + part->env.size);

    FLY_CHECK(job != NULL);
    *job = (struct job){.kind = kind, .ticket = ticket, .upload = *part};
    struct fly_writer w = fly_writer_over(job->bytes, part->bytes.size + part->env.size);
    fly_put_bytes(&w, part->bytes.data, part->bytes.size);
    fly_put_bytes(&w, part->env.data, part->env.size);
    job->upload.bytes.data = job->bytes;
    job->upload.env.data = job->bytes + part->bytes.size;
    return job;
}

bool agent_store(struct agent *a, const char *subject, const struct fly_workload *digest,
                 struct fly_bytes bytes, struct fly_bytes env, uint64_t ticket)
{
    struct agent_upload part = {.digest = *digest, .size = bytes.size, .bytes = bytes, .env = env};

    (void)fly_copy_string(part.subject, sizeof part.subject, subject);
    return a->remote != NULL ? remote_store(a->remote, &part, ticket)
                             : add_job(a, make_job(JOB_STORE, &part, ticket));
}

bool agent_upload(struct agent *a, const struct agent_upload *part, uint64_t ticket)
{
    return a->remote != NULL ? remote_upload(a->remote, part, ticket)
                             : add_job(a, make_job(JOB_UPLOAD, part, ticket));
}

bool agent_ask(struct agent *a, enum agent_question question, const struct agent_upload *about,
               uint64_t ticket)
{
    if (a->remote != NULL) {
        return remote_ask(a->remote, question, about, ticket);
    }
    /* Leases depend on these two, so they must not wait for the loop. */
    if (question == AGENT_DISK_ERROR) {
        disk_error_answer(a, ticket);
        return true;
    }
    if (question == AGENT_STANDBY && renewals_take_order(a->renewals, about->bytes, ticket)) {
        return true;
    }
    struct job *job = make_job(JOB_ASK, about, ticket);

    job->question = question;
    return add_job(a, job);
}

bool agent_log(struct agent *a, uint64_t vm, uint64_t ticket)
{
    if (a->remote != NULL) {
        return remote_log(a->remote, vm, ticket);
    }
    struct job *job = malloc(sizeof *job);

    FLY_CHECK(job != NULL);
    *job = (struct job){.kind = JOB_DIAL, .ticket = ticket, .vm = vm};
    return add_job(a, job);
}
