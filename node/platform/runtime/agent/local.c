#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/agent/access/grant.h"
#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/agent/last_mount.h"
#include "node/platform/runtime/agent/standbys.h"
#include "node/platform/runtime/keeper/base/lease.h"
#include "node/platform/runtime/keeper/fs/volume.h"
#include "node/platform/runtime/keeper/log/ring.h"
#include "node/platform/runtime/keeper/oci/cgroup.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/model/app/extra_server.h"
#include "proto/model/cluster_version.h"
#include "proto/model/workload.h"

enum {
    LOOK_AGAIN_MS = 250,
    FILE_SIZE = 1 << 20,
    PATH_SIZE = PATH_MAX + 64,
};

/* --- what is there --- */

static struct local *find(struct agent *a, uint64_t id)
{
    for (struct fly_list *at = a->locals.next; at != &a->locals; at = at->next) {
        struct local *l = FLY_CONTAINER(at, struct local, link);
        if (l->id == id) {
            return l;
        }
    }
    return NULL;
}

static void on_ctl(struct loop_watch *watch, uint32_t events);
static void on_again(struct loop_timer *timer);
static void on_child(struct child_run *child, int status);

static struct local *find_or_make(struct agent *a, uint64_t id)
{
    struct local *l = find(a, id);

    if (l == NULL) {
        l = calloc(1, sizeof *l);
        FLY_CHECK(l != NULL);
        l->agent = a;
        l->id = id;
        vmid_format(id, l->name);
        l->child = (struct child_run){.loop = &a->loop, .watch.fd = -1, .ended = on_child};
        l->ctl = (struct loop_watch){.fd = -1, .ready = on_ctl};
        l->again.due = on_again;
        fly_list_append(&a->locals, &l->link);
    }
    return l;
}

void local_free(struct local *l)
{
    loop_close(&l->agent->loop, &l->ctl);
    loop_close(&l->agent->loop, &l->child.watch);
    loop_unset(&l->again);
    fly_list_drop(&l->link);
    free(l);
}

static bool is_held(const struct folder *dir)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int fd = openat(dir->fd, "lock", O_RDWR | O_CLOEXEC | O_NOFOLLOW);

    if (fd < 0) {
        return false;
    }
    bool held = fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    (void)close(fd);
    return held;
}

/* By the folder's descriptor: a socket's path may have only 107 bytes. */
static int dial(const struct folder *dir)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    (void)snprintf(at.sun_path, sizeof at.sun_path, "/proc/self/fd/%d/ctl", dir->fd);
    if (fd >= 0 && connect(fd, (const struct sockaddr *)&at, sizeof at) != 0) {
        int kept = errno;
        (void)close(fd);
        errno = kept;
        return -1;
    }
    return fd;
}

static bool send_line(int fd, const char *line)
{
    return send(fd, line, strlen(line), MSG_NOSIGNAL) == (ssize_t)strlen(line);
}

static void read_state(struct local *l, const struct folder *dir)
{
    char text[STATE_SIZE + 2];
    struct fly_error error;
    ssize_t size = -1;

    if (folder_read(dir, "state.json", text, sizeof text, &size, &error) == FLY_OK && size > 0) {
        text[size] = '\0';
        (void)vm_state_decode(text, &l->file, l->agent->boot_id, &l->found);
    }
}

static void read_file(struct local *l, const struct folder *dir)
{
    char *text = malloc(FILE_SIZE);
    struct fly_error error;
    ssize_t size = -1;

    FLY_CHECK(text != NULL);
    if (folder_read(dir, "vm.json", text, FILE_SIZE, &size, &error) == FLY_OK && size > 0) {
        text[size] = '\0';
        vm_file_decode(text, &l->file);
        Fly__V1__RetainedLog *replica = retained_logs_describe(l->agent, l->id);
        if (replica != NULL) { /* an older version may have started it */
            last_mount_record(text, replica->process, false);
        }
        fly__v1__retained_log__free_unpacked(replica, NULL);
    }
    free(text);
}

/* A keeper outlives its node, and so the address in vm.json. */
static void tell_address(const struct agent *a, const struct folder *dir)
{
    const int fd = a->config.bind != NULL ? dial(dir) : -1;

    if (fd >= 0) {
        json_t *request = json_pack("{s:s, s:s}", "do", "bind", "address", a->config.bind);
        char *line = json_dumps(request, JSON_COMPACT);
        (void)(line != NULL && send_line(fd, line) && send_line(fd, "\n"));
        free(line);
        json_decref(request);
        (void)close(fd);
    }
}

/* Looks whether its keeper lives, and has its state told by it from then on. */
static void look(struct local *l)
{
    struct agent *a = l->agent;
    struct folder dir;
    struct fly_error error;

    if (store_open(&dir, &a->vms, l->name, &error) != FLY_OK) {
        agent_failed(a, l->id, error.text);
        return;
    }
    if (l->file.ids == 0) {
        read_file(l, &dir);
    }
    l->found = (struct agent_folder){.there = true,
                                     .held = is_held(&dir),
                                     .once = l->file.once,
                                     .remove = l->file.remove,
                                     .ttl_s = l->file.ttl_s};
    read_state(l, &dir);
    l->found.lease_ended = !l->found.held && faccessat(dir.fd, LEASE_ENDED_FILE, F_OK, 0) == 0;
    l->found.restart_ordered =
        !l->found.held && faccessat(dir.fd, RESTART_ORDERED_FILE, F_OK, 0) == 0;
    l->found.awaits_boot =
        !l->found.held && l->file.dependent && l->file.once && host_is_stopping(a);
    if (l->found.awaits_boot) {
        loop_set(&a->loop, &l->again, AGENT_PAUSE_MIN_MS); /* the shutdown may be undone */
    }
    if (l->found.held && l->ctl.fd < 0) {
        int fd = dial(&dir);
        l->size = 0;
        if (fd >= 0 && loop_watch(&a->loop, &l->ctl, fd, EPOLLIN) &&
            !send_line(fd, "{\"do\":\"watch\"}\n")) {
            loop_close(&a->loop, &l->ctl);
        }
        if (l->ctl.fd < 0) {
            loop_set(&a->loop, &l->again, LOOK_AGAIN_MS); /* it begins, or ends */
        } else {
            tell_address(a, &dir);
        }
    }
    folder_close(&dir);
    agent_found(a, l->id, &l->found);
}

static void on_again(struct loop_timer *timer)
{
    look(FLY_CONTAINER(timer, struct local, again));
}

static void on_ctl(struct loop_watch *watch, uint32_t events)
{
    struct local *l = FLY_CONTAINER(watch, struct local, ctl);
    size_t room = sizeof l->line - 1 - l->size;
    ssize_t got = room > 0 ? recv(watch->fd, l->line + l->size, room, 0) : 0;

    (void)events;
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) {
        return;
    }
    if (got <= 0) {
        loop_close(&l->agent->loop, watch);
        look(l);
        return;
    }
    l->size += (size_t)got;
    l->line[l->size] = '\0';
    for (char *end = strchr(l->line, '\n'); end != NULL; end = strchr(l->line, '\n')) {
        *end = '\0';
        if (vm_state_decode(l->line, &l->file, l->agent->boot_id, &l->found)) {
            agent_found(l->agent, l->id, &l->found);
        }
        l->size -= (size_t)(end + 1 - l->line);
        memmove(l->line, end + 1, l->size + 1);
    }
}

void local_scan(struct agent *a)
{
    DIR *dir = store_list(a->vms.fd, ".");
    const struct dirent *entry = NULL;
    uint64_t id = 0;

    while (dir != NULL && (entry = readdir(dir)) != NULL) {
        if (vmid_parse(entry->d_name, &id)) {
            look(find_or_make(a, id));
        }
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
}

/* --- what is done --- */

static enum fly_status write_file(struct local *l, const struct folder *dir,
                                  const struct agent_step *step, bool *volumes,
                                  struct fly_error *error)
{
    struct agent *a = l->agent;
    uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__Workload *workload = NULL;

    enum fly_status status = store_read(a, &step->vm.workload, &arena, &workload, error);
    if (status != FLY_OK) {
        return status;
    }
    if (workload->useless != 0 && a->config.useless == NULL) {
        return fly_error_set(error, FLY_UNIMPLEMENTED,
                             "flyuseless is missing on the host: install it beside flynode");
    }
    struct extra_server extra = {.directories = 0};
    workload = step->vm.is_extra ? extra_server_workload(workload, &extra) : workload;
    l->file.directories = extra.directories;
    *volumes = workload->n_volumes > 0;
    status = standbys_admit(a, l->id, workload, error);
    status = status == FLY_OK ? volumes_take(a, &step->vm, workload, error) : status;
    status = status == FLY_OK && workload->port != 0 && !workload->unpublished
                 ? allot_port(l, error)
                 : status;
    if (status != FLY_OK) {
        return status;
    }
    allot_ids(l, workload);
    l->file.env_file[0] = '\0';
    if (workload->env_commitment.len != 0) {
        status =
            variables_place(a, &step->vm.workload, l->name, l->file.ids, l->file.env_file, error);
        if (status != FLY_OK) {
            return status;
        }
    }
    if (grant_container(a->config.host_access, a->dir, workload->container, &l->file.container,
                        error) != FLY_OK) {
        return fly_error_wrap(error, "the host does not allow the host access");
    }
    (void)fly_copy_string(l->file.builds_for, sizeof l->file.builds_for,
                          workload->builder ? workload->owner : "");
    l->file.turn = step->vm.turn;
    l->file.obeys_lan_limit = true;
    l->file.restarts = step->seen.restarts;
    l->file.remove = workload->remove != 0;
    l->file.ttl_s = workload->ttl_s;
    l->file.once = workload->restart == FLY__V1__RESTART__RESTART_NO;
    l->file.dependent = workload->service != NULL && workload->service->n_depends_on > 0;
    char *text = vm_file_encode(&a->config, a->dir, &step->vm, workload, &l->file);
    json_decref(l->file.container);
    l->file.container = NULL;
    (void)unlinkat(dir->fd, LEASE_ENDED_FILE, 0);
    (void)unlinkat(dir->fd, RESTART_ORDERED_FILE, 0);
    status = folder_write(dir, "vm.json", text, strlen(text), error);
    if (*volumes && workload->release != NULL) {
        last_mount_record(text, workload->release->process, true);
    }
    free(text);
    return status;
}

/* No keeper will write the cause into the VM's log, where users look for it. */
static void fail_start(struct local *l, const char *cause)
{
    const int dir = openat(l->agent->vms.fd, l->name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (dir >= 0) {
        if (!l->found.held) {
            ring_note(dir, cause);
        }
        (void)close(dir);
    }
    agent_failed(l->agent, l->id, cause);
}

static void start(struct local *l, const struct agent_step *step)
{
    struct agent *a = l->agent;
    struct folder dir;
    struct fly_error error;
    bool volumes = false;

    if (host_is_stopping(a)) { /* not a failure: the core asks again after AGENT_PATIENCE_MS */
        fly_log_info("agent.host_stopping", F_STR("vm", l->name));
        return;
    }
    cgroup_hurry(); /* the VM comes to its cgroup soon */
    enum fly_status status = store_open(&dir, &a->vms, l->name, &error);
    if (status == FLY_OK) {
        status = write_file(l, &dir, step, &volumes, &error);
        folder_close(&dir);
        retained_logs_note(a, &step->vm);
    }
    l->doing = AGENT_START;
    if (status == FLY_OK && !run_keeper(l, &step->vm, volumes)) {
        status =
            fly_error_set(&error, FLY_UNAVAILABLE, "cannot run %s: %s", a->keeper, strerror(errno));
    }
    if (status != FLY_OK && status != FLY_ABORTED) { /* ABORTED: it waits for its volumes */
        look(l);
        fail_start(l, error.text);
    }
}

/* Nobody waits for the answer: the state tells it. */
static void command(struct local *l, const char *what, const char *name, int64_t number)
{
    char line[96];
    int fd = local_dial(l->agent, l->id);

    if (fd >= 0) {
        (void)snprintf(line, sizeof line, "{\"do\":\"%s\",\"%s\":%lld}\n", what, name,
                       (long long)number);
        (void)send_line(fd, line);
        (void)close(fd);
    }
}

/* What a killed keeper left elsewhere, and then the folder if it is to be removed. Not yet, if a
 * keeper has just begun there (75), if this one was killed too, or if a volume awaits files that
 * the trash has not taken. */
static void clean(struct local *l, enum agent_action what, const char *const *before_removal)
{
    enum { FIXED = 5 };
    char dir[PATH_SIZE];
    const char *argv[FIXED + WRITTEN_ARGUMENTS + 1] = {
        "sh", "-c",
        what == AGENT_REMOVE ? "\"$0\" --clean \"$@\"; code=$?\n"
                               "[ $code -eq 0 ] || [ ! -e \"$1/" VOLUME_KEPT "\" ] || exit 1\n"
                               "[ $code -ne 75 ] && [ $code -lt 128 ] && exec rm -rf -- \"$1\""
                             : "exec \"$0\" --clean \"$1\"",
        l->agent->keeper, dir};

    for (size_t i = 0; before_removal != NULL && before_removal[i] != NULL; i++) {
        argv[FIXED + i] = before_removal[i];
    }
    (void)snprintf(dir, sizeof dir, "%s/vms/%s", l->agent->dir, l->name);
    l->doing = what;
    if (!child_run(&l->child, argv, "/dev/null")) {
        agent_failed(l->agent, l->id, strerror(errno));
    }
}

static void remove_vm(struct local *l, const struct agent_vm *vm)
{
    struct written_command saver;

    retained_logs_note(l->agent, vm);
    written_saver(l, &saver);
    retained_logs_keep(l->agent, l->id);
    clean(l, AGENT_REMOVE, saver.argv);
}

/* Its first line, without the program's name. */
static void read_words(const struct local *l, char *out, size_t max)
{
    struct folder dir;
    struct fly_error error;
    char text[1024];
    ssize_t size = -1;

    (void)fly_copy_string(out, max, "the VM's keeper exited immediately");
    if (store_open(&dir, &l->agent->vms, l->name, &error) != FLY_OK) {
        return;
    }
    if (folder_read(&dir, "start.err", text, sizeof text, &size, &error) == FLY_OK && size > 0) {
        text[size] = '\0';
        text[strcspn(text, "\n")] = '\0';
        const char *words = strstr(text, ": ");
        (void)fly_copy_string(out, max, words != NULL ? words + 2 : text);
    }
    folder_close(&dir);
}

static void on_child(struct child_run *child, int status)
{
    struct local *l = FLY_CONTAINER(child, struct local, child);
    struct agent *a = l->agent;
    char words[AGENT_TEXT_SIZE];

    if (l->doing == AGENT_REMOVE && status == 0) {
        variables_remove(a, l->name);
        written_saved(l);
        agent_found(a, l->id, &(struct agent_folder){.there = false});
        local_free(l);
        return;
    }
    look(l);
    if (!l->found.held) {
        variables_remove(a, l->name);
    }
    if (l->doing != AGENT_START) {
        if (status != 0) {
            agent_failed(a, l->id, "cannot clean up the VM's directory");
        }
    } else if (!l->found.held) {
        read_words(l, words, sizeof words);
        fly_log_warn("agent.not_started", F_STR("vm", l->name), F_STR("error", words));
        fail_start(l, words);
    }
}

int local_dial(struct agent *a, uint64_t id)
{
    const struct local *l = find(a, id);
    struct folder dir;
    struct fly_error error;

    if (l == NULL || store_open(&dir, &a->vms, l->name, &error) != FLY_OK) {
        errno = ENOENT;
        return -1;
    }
    int fd = dial(&dir);
    int kept = errno;
    folder_close(&dir);
    errno = kept;
    return fd;
}

bool local_has_old_keeper(struct agent *a, uint64_t id)
{
    const struct local *l = find(a, id);

    /* A keeper that is starting has not written its state yet. */
    return l != NULL && l->found.state != 0 && software_is_too_old(l->found.keeper_release, 0);
}

void local_obey(struct agent *a, const struct agent_step *step)
{
    struct local *l = find_or_make(a, step->vm.id);

    if (l->child.watch.fd >= 0) { /* its end will show what is left to do */
        if (step->action == AGENT_START) {
            (void)kill(l->child.pid, SIGKILL); /* it has had AGENT_PATIENCE_MS */
        }
        return;
    }
    switch (step->action) {
    case AGENT_START:
        start(l, step);
        return;
    case AGENT_STOP:
        retained_logs_note(a, &step->vm); /* an older agent may have started the VM */
        command(l, "stop", "turn", step->vm.turn);
        return;
    case AGENT_RESTART:
        command(l, "restart", "turn", step->vm.turn);
        return;
    case AGENT_END:
        command(l, "end", "turn", 0);
        return;
    case AGENT_REMOVE:
        remove_vm(l, &step->vm);
        return;
    case AGENT_CLEAN:
        clean(l, step->action, NULL);
        return;
    case AGENT_REPORT:
    case AGENT_DESTROY:
        FLY_UNREACHABLE();
    }
}
