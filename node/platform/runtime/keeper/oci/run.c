#include "node/platform/runtime/keeper/oci/run.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <poll.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/root.h"
#include "node/platform/runtime/keeper/host/host_mounts.h"
#include "node/platform/runtime/keeper/oci/bundle.h"
#include "node/platform/runtime/keeper/oci/cgroup_memory.h"
#include "node/platform/runtime/keeper/oci/dev_null.h"
#include "node/platform/runtime/keeper/oci/orphans.h"
#include "node/platform/runtime/keeper/oci/process.h"
#include "node/platform/runtime/keeper/oci/public_root.h"
#include "node/platform/runtime/keeper/oci/seccomp_cache.h"
#include "node/platform/runtime/keeper/oci/shares.h"
#include "node/platform/runtime/keeper/oci/verdict.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/file.h"

enum {
    FOLDERS_OPEN = 8,
    TOOL_MAX_MS = 60000, /* for one command of a runtime: its VM cannot be ended before */
    TOOL_ALONE_MS = 1000 /* when the process that it is to start has ended */
};
enum { PF_EXITING = 0x4, PF_FORKNOEXEC = 0x40 }; /* proc(5) */
enum { EXEC_POLL_MS = 1 };

/* --- the runtime's commands --- */

static bool tool(struct run *run, enum run_stage stage, const char *const *arguments,
                 const int fds[static CHILD_FDS])
{
    const char *argv[14] = {run->vm->runtime, "--root", run->root};
    struct child_way way = {.argv = argv, .without_unified = run->cgroup->hybrid};

    for (size_t i = 0; arguments[i] != NULL; i++) {
        FLY_CHECK(i + 4 < FLY_ARRAY_COUNT(argv));
        argv[i + 3] = arguments[i];
    }
    memcpy(way.fds, fds, sizeof way.fds);
    if (stage == RUN_CREATE && !vm_uses_crun(run->vm)) {
        way.prepare = run->vm->layers != NULL ? public_root_of_image : public_root_of_host;
    }
    run->stage = stage;
    if (!child_start(run->children, &run->tool, &way)) {
        return false;
    }
    loop_set(run->loop, &run->late, TOOL_MAX_MS);
    return true;
}

static void on_late(struct loop_timer *timer)
{
    struct run *run = FLY_CONTAINER(timer, struct run, late);

    output_say(run->output, "the runtime stopped responding and was killed");
    (void)kill(run->tool.pid, SIGKILL);
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
    (void)st;
    (void)type;
    (void)ftw;
    (void)remove(path);
    return 0;
}

/* A runtime that was killed at its `delete` leaves processes, or notes by which the next `create`
 * takes the VM for one that is there. */
static void sweep(const struct run *run)
{
    cgroup_sweep(run->cgroup);
    (void)nftw(run->root, remove_one, FOLDERS_OPEN, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
}

/* Removes everything that is left of it; then the verdict is told. */
static void dispose(struct run *run)
{
    const char *const arguments[] = {"delete", "--force", run->vm->id, NULL};
    const int fds[CHILD_FDS] = {0};

    if (run->is_refused) {
        orphans_end(run->root);
    }
    if (!tool(run, RUN_DELETE, arguments, fds)) {
        run->tool.ended(&run->tool, 0); /* sweep does what matters */
    }
}

static void refuse(struct run *run, const char *words)
{
    run->is_refused = true;
    (void)fly_copy_string(run->words, sizeof run->words, words);
    if (run->first.pid != 0) {
        (void)kill(run->first.pid, SIGKILL); /* then it is deleted */
        return;
    }
    dispose(run);
}

/* What the runtime printed last on stderr; the program has not begun yet. */
static void refuse_as_told(struct run *run, const char *what, int status)
{
    char words[RUN_WORDS_SIZE];

    if (WIFEXITED(status) && WEXITSTATUS(status) == CHILD_NOT_RUN &&
        strcmp(run->vm->runtime, "crun") == 0) {
        refuse(run, "crun is not installed: apt install crun");
        return;
    }
    (void)snprintf(words, sizeof words, "%s %s: %s", run->vm->runtime, what,
                   run->output->last[0] != '\0' ? run->output->last
                                                : "failed without an error message");
    refuse(run, words);
}

static void create(struct run *run)
{
    const bool tty = run->vm->container.tty;
    const char *const arguments[] = {"create",
                                     "--bundle",
                                     "bundle",
                                     "--pid-file",
                                     run->pid_file,
                                     "--preserve-fds=2",
                                     tty ? run->input.option : run->vm->id,
                                     tty ? run->vm->id : NULL,
                                     NULL};
    int ends[2] = {-1, -1};
    int told[2] = {-1, -1};
    int let_go[2] = {-1, -1};

    if (!output_open(run->output, ends)) {
        refuse(run, strerror(errno));
        return;
    }
    /* this folder tells the next keeper that there may be something to clean */
    bool ok = (mkdir(run->root, 0700) == 0 || errno == EEXIST) && pipe2(told, O_CLOEXEC) == 0 &&
              pipe2(let_go, O_CLOEXEC) == 0;
    const int fds[CHILD_FDS] = {input_open(&run->input, &run->vm->container, ends[1]), ends[0],
                                ends[1], told[1], let_go[0]};
    ok = ok && fds[0] > 0;
    for (size_t i = 0; ok && i < FLY_ARRAY_COUNT(ends); i++) {
        /* programs open /dev/stdout anew, also after they have changed their user */
        ok = fchown(ends[i], run->vm->ids, run->vm->ids) == 0 && fchmod(ends[i], 0622) == 0;
    }
    ok = ok && (!run->vm->container.pid1 || guard_prepare(&run->guard, told[1]));
    run->told.fd = told[0];
    run->let_go = let_go[1];
    if (ok) {
        (void)fcntl(told[0], F_SETFL, O_NONBLOCK);
        ok = loop_watch(run->loop, &run->told, told[0], EPOLLONESHOT) &&
             tool(run, RUN_CREATE, arguments, fds);
    }
    int error = errno;
    for (int i = 0; i < CHILD_FDS; i++) {
        (void)close(fds[i]);
    }
    if (!ok) {
        refuse(run, strerror(error));
    }
}

/* --- the network --- */

static void finish(struct run *run);

static bool first_has_flag(const struct run *run, unsigned long flag)
{
    enum { FLAGS_AFTER_NAME = 7 };
    char path[32];
    char text[2048];

    (void)snprintf(path, sizeof path, "/proc/%d/stat", (int)run->first.pid);
    const char *field = fly_file_read_text(AT_FDCWD, path, FILE_NOFOLLOW, text, sizeof text) > 0
                            ? strrchr(text, ')')
                            : NULL;
    for (int i = 0; field != NULL && i < FLAGS_AFTER_NAME; i++) {
        field = strchr(field + 1, ' ');
    }
    return field != NULL && (strtoul(field, NULL, 10) & flag) != 0;
}

/* The program begins when flyinit stands and the network does, or never will. */
static void let_go(struct run *run)
{
    if (run->stage == RUN_NETWORK && !outbound_is_starting(&run->outbound) &&
        run->localhost.nft.pid == 0) {
        /* `crun start` does not wait until process 1 has become flyinit. Until then, the kernel
         * lets no `exec` enter its namespaces. */
        if (first_has_flag(run, PF_FORKNOEXEC)) {
            loop_set(run->loop, &run->exec_poll, EXEC_POLL_MS);
            return;
        }
        if (run->first.pid != 0 && !ethernet_connect(&run->ethernet)) {
            refuse(run, "cannot add the route to the VM's address");
            return;
        }
        if (!shared_network_offer(&run->shared, run->first.pid)) {
            refuse(run, "cannot share the network with other services");
            return;
        }
        run->stage = RUN_RUNNING;
        run->running(run);
        (void)close(run->let_go);
        run->let_go = -1;
    }
}

static void on_exec_poll(struct loop_timer *timer)
{
    let_go(FLY_CONTAINER(timer, struct run, exec_poll));
}

static bool network_has_ended(const struct run *run)
{
    return run->outbound.slirp.process.pid == 0 && run->localhost.nft.pid == 0;
}

static void on_network_changed(struct run *run)
{
    if (run->stage != RUN_DELETE) {
        let_go(run);
    } else if (run->tool.pid == 0 && network_has_ended(run)) {
        finish(run);
    }
}

static void on_outbound_changed(struct outbound *outbound)
{
    on_network_changed(FLY_CONTAINER(outbound, struct run, outbound));
}

static void on_localhost_changed(struct localhost *localhost)
{
    on_network_changed(FLY_CONTAINER(localhost, struct run, localhost));
}

static void start(struct run *run)
{
    const char *const arguments[] = {"start", run->vm->id, NULL};
    const int fds[CHILD_FDS] = {0};
    char words[RUN_WORDS_SIZE];

    if (!guard_start(&run->guard, run->first.pid) || !input_attach(&run->input, run->output)) {
        (void)snprintf(words, sizeof words, "cannot prepare the program's start: %s",
                       strerror(errno));
        refuse(run, words);
        return;
    }
    if (!inside_enter(&run->inside, run->first.pid) || !ethernet_attach(&run->ethernet)) {
        (void)snprintf(
            words, sizeof words,
            "cannot set up the VM's network, which needs policy routing and veth in the kernel: %s",
            strerror(errno));
        refuse(run, words);
        return;
    }
    if (run->vm->address != 0) {
        localhost_open(&run->localhost);
    }
    if (run->vm->out) {
        outbound_start(&run->outbound, run->first.pid);
    }
    if (!tool(run, RUN_START, arguments, fds)) {
        refuse(run, strerror(errno));
    }
}

/* --- the end --- */

/* Before the runtime's or the kernel's work on its end is done. */
static void on_told_closed(struct loop_watch *watch, uint32_t events)
{
    struct run *run = FLY_CONTAINER(watch, struct run, told);

    (void)events;
    run->ending(run);
}

static void on_first_ended(struct child *child, int status)
{
    struct run *run = FLY_CONTAINER(child, struct run, first);

    if (!run->is_refused) {
        keeper_verdict_judge(run, status);
    }
    if (guard_stop(&run->guard)) { /* it kept `told` open */
        loop_close(run->loop, &run->told);
        run->ending(run);
    }
    outbound_stop(&run->outbound);
    localhost_shut(&run->localhost);
    ethernet_detach(&run->ethernet);
    if (run->tool.pid == 0) {
        dispose(run);
    } else { /* the runtime ends first; crun waits for ever if it came too late */
        loop_set(run->loop, &run->late, TOOL_ALONE_MS);
    }
}

/* Nothing is left: the verdict is told. */
static void finish(struct run *run)
{
    bool refused = run->is_refused;

    sweep(run);
    (void)guard_stop(&run->guard);
    input_close(&run->input);
    output_close(run->output);
    inside_forget(&run->inside);
    shared_network_leave(&run->shared);
    loop_close(run->loop, &run->told);
    if (run->let_go >= 0) {
        (void)close(run->let_go);
    }
    run->let_go = -1;
    run->stage = RUN_NONE;
    if (refused) {
        run->refused(run, run->words);
    } else {
        run->ended(run);
    }
}

static pid_t read_pid(const struct run *run)
{
    char text[16];

    (void)fly_file_read_text(AT_FDCWD, run->pid_file, FILE_FOLLOW, text, sizeof text);
    return (pid_t)strtol(text, NULL, 10);
}

/* Whether it was seen already or not. */
static bool first_has_ended(const struct run *run)
{
    siginfo_t info = {.si_pid = 0};

    return run->first.pid == 0 ||
           waitid(P_PID, (id_t)run->first.pid, &info, WEXITED | WNOHANG | WNOWAIT) != 0 ||
           info.si_pid != 0;
}

static void on_started(struct run *run, int status)
{
    if (status != 0 && !run->is_refused && !first_has_ended(run)) {
        refuse_as_told(run, "start", status);
        return;
    }
    if (status == 0 && !run->is_refused) {
        run->stage = RUN_NETWORK;
        let_go(run);
    }
    if (run->first.pid == 0) { /* a short life */
        dispose(run);
    }
}

static void on_tool_ended(struct child *child, int status)
{
    struct run *run = FLY_CONTAINER(child, struct run, tool);

    loop_unset(&run->late);
    switch (run->stage) {
    case RUN_CREATE:
        if (status != 0 || !child_adopt(run->children, &run->first, read_pid(run))) {
            output_close(run->output);
            refuse_as_told(run, "create", status);
            return;
        }
        seccomp_cache_fill(run->vm, run->root);
        start(run);
        return;
    case RUN_START:
        on_started(run, status);
        return;
    case RUN_DELETE:
        if (network_has_ended(run)) { /* else it ends next */
            finish(run);
        }
        return;
    case RUN_NONE:
    case RUN_NETWORK:
    case RUN_RUNNING:
        FLY_UNREACHABLE();
    }
}

bool run_init(struct run *run)
{
    char folder[PATH_MAX];

    if (getcwd(folder, sizeof folder) == NULL) {
        return false;
    }
    /* runtimes go into the bundle before they look at other paths */
    (void)snprintf(run->root, sizeof run->root, "%s/run", folder);
    (void)snprintf(run->pid_file, sizeof run->pid_file, "%s/bundle/pid", folder);
    run->stage = RUN_NONE;
    run->tool = (struct child){.ended = on_tool_ended};
    run->late.due = on_late;
    run->exec_poll.due = on_exec_poll;
    run->first = (struct child){.ended = on_first_ended};
    run->outbound.slirp = (struct slirp){.host_ids = run->vm->container.host_ids,
                                         .loop = run->loop,
                                         .children = run->children,
                                         .output = run->output,
                                         .inside = &run->inside};
    outbound_init(&run->outbound, &run->ethernet.router, on_outbound_changed);
    run->told = (struct loop_watch){.fd = -1, .ready = on_told_closed};
    run->let_go = -1;
    guard_init(&run->guard, run->children);
    input_init(&run->input);
    run->localhost = (struct localhost){.inside = &run->inside,
                                        .web_port = run->vm->port,
                                        .children = run->children,
                                        .changed = on_localhost_changed};
    localhost_init(&run->localhost, run->loop, run->output);
    const bool ready = inside_init(&run->inside, vm_container_borrows_network(&run->vm->container));
    ethernet_init(&run->ethernet, run->vm, &run->inside, run->loop);
    return ready;
}

void run_clean(struct run *run)
{
    /* The runtime is not asked: in a copied directory, its notes name the original's processes. */
    if (access(run->root, F_OK) == 0) {
        orphans_end(run->root);
        cgroup_await_legacy(run->cgroup, run->vm->id);
        sweep(run);
    }
    run->cleaned(run);
}

enum fly_status run_claim_network(struct run *run, struct fly_error *error)
{
    return run->vm->container.joins_network ? shared_network_join(&run->shared, error)
                                            : ethernet_claim(&run->ethernet, error);
}

enum fly_status run_prepare(struct run *run, struct fly_error *error)
{
    struct mount_attr with_setuid = {.attr_clr = MOUNT_ATTR_NOSUID};
    json_t *access = NULL;
    char note[RUN_WORDS_SIZE];

    if (!run->vm->container.given) {
        /* The host may have lost a file in /etc that the bundle mounts. */
        return run->is_refused && run->vm->layers == NULL
                   ? bundle_write(run->vm, run->cgroup, NULL, error)
                   : FLY_OK;
    }
    if (mount_setattr(AT_FDCWD, "bundle/" ROOT_FOLDER, 0, &with_setuid, sizeof with_setuid) != 0) {
        return fly_error_set(error, FLY_UNAVAILABLE, "cannot allow set-user-ID programs: %s",
                             strerror(errno));
    }
    if (process_limits_lowered(run->vm, note, sizeof note)) {
        output_say(run->output, note);
    }
    enum fly_status status = host_mounts_open(run->vm, run->output, &access, error);
    if (status == FLY_OK && run->vm->container.joins_network) {
        access = access != NULL ? access : json_object();
        (void)json_object_set_new(access, "namespaces", shared_network_paths(&run->shared));
    }
    if (access != NULL) {
        status = bundle_write(run->vm, run->cgroup, access, error);
    }
    json_decref(access);
    return status;
}

void run_begin(struct run *run)
{
    FLY_CHECK(run->stage == RUN_NONE);
    run->is_refused = false;
    run->words[0] = '\0';
    run->end = (struct life_end){.known = false};
    (void)cgroup_memory_take_mark();
    cgroup_set_weight(run->cgroup, shares_cpu_weight(run->vm->cores, run->vm->reservation));
    if (dev_null_repair()) {
        output_say(run->output,
                   "the host's /dev/null was owned by a VM; ownership was restored to root");
    }
    stop_signal_reset(&run->stop, run->loop, &run->first);
    seccomp_cache_use(run->vm);
    create(run);
}

bool run_lives(const struct run *run)
{
    struct pollfd told = {.fd = run->told.fd, .events = POLLIN};

    return run->inside.vm >= 0 && poll(&told, 1, 0) == 0;
}

bool run_is_exiting(const struct run *run)
{
    return first_has_flag(run, PF_EXITING);
}

void run_signal(struct run *run, int number)
{
    bool running = run->first.pid != 0 && run->stage == RUN_RUNNING;

    if (running && number != SIGKILL && run->let_go >= 0) {
        refuse(run, ""); /* the program has not begun, and flyinit may not hear yet */
    } else if (running || (run->first.pid != 0 && number == SIGKILL)) {
        stop_signal_send(&run->stop, run->vm, number);
    } else if (number == SIGKILL && run->stage == RUN_CREATE) {
        (void)kill(run->tool.pid, number);
    }
}
