#include "node/cluster/managed_etcd/member.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/cluster/managed_etcd/council_name.h"
#include "node/cluster/managed_etcd/doors.h"
#include "node/cluster/managed_etcd/member_disk.h"
#include "node/cluster/managed_etcd/member_program.h"
#include "node/cluster/managed_etcd/roster.h"
#include "node/cluster/managed_etcd/seat_file.h"
#include "node/cluster/managed_etcd/superseded.h"
#include "node/cluster/managed_etcd/sync_probe.h"
#include "node/cluster/managed_etcd/version_probe.h"
#include "node/statedir/folder.h"
#include "proto/base/check.h"
#include "proto/base/log.h"

#define FOUNDED_FILE "founded"
#define LEARNER_FILE "learner"
#define TOO_NEW_TEXT "78"

enum {
    PAUSE_MIN_MS = 200, /* before it is started again; then twice as long */
    PAUSE_MAX_MS = 10000,
    END_MS = 3000,           /* for it to end when it is told to */
    GOOD_MS = 30000,         /* pauses begin anew, and so does the count of ends */
    FAILS = 4,               /* ends in a row, until a process outlives the last one … */
    STARTED_MS = 3000,       /* … by so much */
    TOO_NEW = 78,            /* the script's exit code; etcd has none like it */
    UNFIT_MS = 60000,        /* after that, until the program is tried again */
    VERSION_MS = 60000,      /* between two questions for the cluster's version */
    FIRST_VERSION_MS = 5000, /* the same while it is not known */
    COPY_KEPT_MS = 120000,
};

struct member {
    struct member_config config;
    struct folder folder;
    char dir[512];
    uint32_t seat;
    enum member_way way;
    char members[ROSTER_TEXT_SIZE];
    uv_process_t process;
    bool runs;
    bool stopped; /* by member_stop */
    uv_timer_t again;
    int64_t began_ms;
    uint64_t pause_ms;
    unsigned ends;        /* early ones, in a row */
    int64_t lived_ms;     /* of the last process */
    uint32_t election_ms; /* of the next process */
    uint32_t running_election_ms;
    bool founds_slowly; /* it has led from the beginning, with a slow disk */
    off_t log_from;     /* where the output of the last process begins */
    bool too_old;       /* the cluster has refused the newest program, and none has run since */
    bool is_learner;
    int64_t too_new_ms;  /* when the program was last found too new; 0: it was not */
    uint32_t minor;      /* of the cluster's version; 0: not known */
    bool awaits_version; /* before its first start */
    struct version_probe version;
    uint32_t version_seat; /* for which that probe runs */
    unsigned version_attempts;
    int64_t version_ms; /* of the last attempt */
    struct member_copy copy;
    int64_t copy_until_ms; /* it is deleted then; 0: there is none */
    struct sync_probe probe;
    struct doors *doors;
    unsigned open; /* handles */
    bool closing;
    void (*closed)(void *user);
    void *closed_user;
};

void member_know(struct member *m, const struct node_id *node, uint32_t seat)
{
    if (m->seat != 0) {
        doors_know(m->doors, node, seat);
    }
}

int member_reach(const struct member *m, uint32_t seat, enum wire_for who)
{
    char name[DOORS_NAME_SIZE];

    if (seat == 0 || seat != m->seat) {
        return -1;
    }
    doors_name(&m->config.node, seat, who, name);
    const struct sockaddr_un to = doors_address(m->folder.fd, name);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0 && connect(fd, (const struct sockaddr *)&to, sizeof to) != 0) {
        (void)close(fd);
        fd = -1;
    }
    return fd;
}

static void finish(struct member *m)
{
    if (m->closing && m->open == 0) {
        void (*closed)(void *) = m->closed;
        void *user = m->closed_user;
        folder_close(&m->folder);
        free(m);
        closed(user);
    }
}

static void on_timer_closed(uv_handle_t *timer)
{
    struct member *m = timer->data;

    m->open--;
    finish(m);
}

/* --- the process --- */

static void start(struct member *m);

static void on_again(uv_timer_t *timer)
{
    start(timer->data);
}

static void on_too_slow(uv_timer_t *timer)
{
    struct member *m = timer->data;

    (void)uv_process_kill(&m->process, SIGKILL); /* its log is made for that */
}

/* An etcd that is starting may never come to its SIGTERM. */
static void end(struct member *m)
{
    (void)uv_process_kill(&m->process, SIGTERM);
    FLY_CHECK(uv_timer_start(&m->again, on_too_slow, END_MS, 0) == 0);
}

static void start_later(struct member *m)
{
    const int64_t now_ms = (int64_t)uv_now(m->config.loop);

    m->pause_ms = now_ms - m->began_ms > GOOD_MS || m->pause_ms == 0 ? PAUSE_MIN_MS
                  : 2 * m->pause_ms < PAUSE_MAX_MS                   ? 2 * m->pause_ms
                                                                     : PAUSE_MAX_MS;
    if (m->seat != 0 && !m->stopped) {
        FLY_CHECK(uv_timer_start(&m->again, on_again, m->pause_ms, 0) == 0);
    }
}

static void on_process_closed(uv_handle_t *process)
{
    struct member *m = process->data;

    m->open--;
    m->runs = false;
    (void)uv_timer_stop(&m->again);
    if (m->closing) {
        uv_close((uv_handle_t *)&m->again, on_timer_closed);
    } else {
        start_later(m);
    }
}

static void on_ended(uv_process_t *process, int64_t status, int signal)
{
    struct member *m = process->data;

    if (!m->stopped && m->seat != 0) {
        m->lived_ms = (int64_t)uv_now(m->config.loop) - m->began_ms;
        m->ends = m->lived_ms < GOOD_MS ? m->ends + 1 : 0;
        const bool is_refused = member_program_was_refused(m->folder.fd, m->log_from);
        m->too_new_ms = 0;
        if (is_refused && member_program_end_trial(&m->folder)) {
            fly_log_warn("member.refused",
                         F_STR("error", "the rescued data needs the system's newer etcd"));
        } else if ((is_refused || status == TOO_NEW) && member_program_use_packaged(&m->folder)) {
            fly_log_info("member.packaged",
                         F_STR("cause", is_refused ? "the system's etcd is too old"
                                                   : "the system's etcd is too new"));
        } else if (status == TOO_NEW) {
            m->too_old = false;
            m->too_new_ms = (int64_t)uv_now(m->config.loop);
            m->ends = FAILS;
            fly_log_warn("member.refused", F_STR("error", "this etcd is too new for the others"));
        } else {
            m->too_old = m->too_old || is_refused;
            fly_log_warn("member.ended", F_I64("status", status), F_I64("signal", signal),
                         F_STR("log", m->dir));
        }
    }
    uv_close((uv_handle_t *)process, on_process_closed);
}

/* What other seats have left goes first. The program must not be newer than 3.$3, or than the
 * program $4, if those are given. A member ends at once with its node, which must still run:
 * a slow one would remove the sockets of the next. etcd would obey ETCD_NAME and http_proxy. GOGC
 * limits garbage to half of the live heap. Go's scheduler polls after each heartbeat; one processor
 * and a timer slack of 1 ms save two thirds of an idle member's wake-ups. */
static const char script[] =
    "for old in *-*/; do old=${old%/}\n"
    "    [ \"$old\" = \"$1\" ] || [ -e \"$old/" SUPERSEDED_FILE "\" ] ||\n"
    "        rm -rf -- \"$old\" \"$old:1\" \"client-$old:1\"; done\n"
    "node=$2 newest=$3 other=$4; shift 4\n"
    "ask() {\n"
    "    version=$(env -i PATH=\"$PATH\" \"$1\" --version); version=${version#*etcd Version: }\n"
    "    case $version in [0-9]*.[0-9]*.*) minor=${version#*.} ;; *) return 1 ;; esac\n"
    "    minor=${minor%%.*}; }\n"
    "[ -z \"$other\" ] || ! ask \"$other\" || newest=$minor\n"
    "[ $# -eq 0 ] || [ -z \"$newest\" ] || {\n"
    "    ask \"$1\" || exit 1\n"
    "    [ \"${version%%.*}\" = 3 ] && [ \"$minor\" -le \"$newest\" ] || exit " TOO_NEW_TEXT "; }\n"
    "echo 1000000 2>/dev/null >/proc/self/timerslack_ns\n"
    "[ $# -eq 0 ] || exec env -i PATH=\"$PATH\" GOGC=50 GOMAXPROCS=1 setpriv --pdeathsig KILL \\\n"
    "    sh -c '[ \"$PPID\" = \"$0\" ] && exec \"$@\"' \"$node\" \"$@\"\n";

static bool has_data(const struct member *m)
{
    char data[COUNCIL_NAME_SIZE];

    council_name(&m->config.node, m->seat, data);
    return folder_has(&m->folder, data);
}

/* The disk is its only quota: etcd's own one raises an alarm that only a person can take back. */
static int run(struct member *m, int log)
{
    char name[COUNCIL_NAME_SIZE] = "";
    char url[ROSTER_URL_SIZE] = "";
    char client[ROSTER_URL_SIZE + 8];
    char election[16];
    char node[16];
    char newest[16] = "";
    char program[PATH_MAX];
    char packaged[PATH_MAX];
    const bool is_packaged = member_program_is_packaged(&m->folder);
    const bool sets_version = m->seat != 0 && m->way == FOUNDS && !has_data(m);

    (void)snprintf(node, sizeof node, "%d", (int)getpid());
    m->running_election_ms = m->election_ms;
    (void)snprintf(election, sizeof election, "%" PRIu32, m->election_ms);
    if (m->minor != 0) {
        (void)snprintf(newest, sizeof newest, "%" PRIu32, m->minor + 1);
    }
    if (m->seat != 0) {
        council_name(&m->config.node, m->seat, name);
        roster_url(&m->config.node, m->seat, url);
    }
    (void)snprintf(client, sizeof client, "unix://client-%s:1", name);
    /* clang-format off */
    const char *const arguments[] = {
        "sh", "-c", script, "flylight-member", name, node, newest,
        sets_version && !is_packaged && member_program_find_packaged(packaged) ? packaged : "",
        m->seat != 0 ? member_program(is_packaged, program) : NULL,
        "--name", name, "--data-dir", name,
        "--listen-peer-urls", url, "--initial-advertise-peer-urls", url,
        "--listen-client-urls", client, "--advertise-client-urls", client,
        "--initial-cluster", m->members,
        "--initial-cluster-state", m->way == FOUNDS ? "new" : "existing",
        "--pre-vote", "--heartbeat-interval", "100", "--election-timeout", election,
        "--snapshot-count", "1000", "--quota-backend-bytes", "-1",
        "--auto-compaction-mode", "periodic", "--auto-compaction-retention", "5m",
        "--logger", "zap", "--log-level", "warn", NULL};
    /* clang-format on */
    uv_stdio_container_t files[] = {{.flags = UV_IGNORE},
                                    {.flags = UV_INHERIT_FD, .data.fd = log},
                                    {.flags = UV_INHERIT_FD, .data.fd = log}};
    const uv_process_options_t options = {.file = "/bin/sh",
                                          .args = (char **)(uintptr_t)arguments,
                                          .cwd = m->dir,
                                          .flags = UV_PROCESS_DETACHED,
                                          .stdio = files,
                                          .stdio_count = FLY_ARRAY_COUNT(files),
                                          .exit_cb = on_ended};

    return uv_spawn(m->config.loop, &m->process, &options);
}

static void ask_version(struct member *m)
{
    const int fd = m->version.runs ? -1 : m->config.dial(m->config.user, m->version_attempts++);

    m->version_ms = (int64_t)uv_now(m->config.loop);
    if (fd >= 0) {
        m->open++;
        m->version_seat = m->seat;
        version_probe_begin(&m->version, fd);
    }
}

static void on_version(struct version_probe *probe)
{
    struct member *m = FLY_CONTAINER(probe, struct member, version);
    struct fly_error error;

    if (!m->closing && m->version_seat == m->seat && probe->minor > m->minor) {
        m->minor = probe->minor;
        (void)member_program_write_version(&m->folder, m->minor, &error); /* else at a restart */
        if (m->awaits_version && !m->stopped) {
            start(m);
        }
    }
    m->open--;
    finish(m);
}

static void note_refusal(struct member *m, const char *why)
{
    fly_log_warn("member.refused", F_STR("error", why));
    m->ends++;
    m->lived_ms = 0;
}

static void start(struct member *m)
{
    char socket[DOORS_NAME_SIZE];

    m->began_ms = (int64_t)uv_now(m->config.loop);
    m->stopped = false;
    m->awaits_version = m->seat != 0 && m->way == JOINS && m->minor == 0 && !has_data(m);
    if (m->awaits_version) {
        ask_version(m);
        return;
    }
    if (m->copy.runs) { /* which may be reading the data */
        FLY_CHECK(uv_timer_start(&m->again, on_again, PAUSE_MIN_MS, 0) == 0);
        return;
    }
    const int log = member_disk_open_log(m->folder.fd);
    for (enum wire_for who = WIRE_CLIENT; who <= WIRE_MEMBER && m->seat != 0; who++) {
        doors_name(&m->config.node, m->seat, who, socket);
        (void)unlinkat(m->folder.fd, socket, 0); /* one that was killed left them */
    }
    m->log_from = member_program_log_size(log);
    m->process.data = m;
    m->runs = true;
    (void)uv_timer_stop(&m->again); /* a new seat may come during a pause */
    m->open++;
    const int wrong = run(m, log);
    if (log >= 0) {
        (void)close(log);
    }
    if (wrong != 0) {
        note_refusal(m, uv_strerror(wrong));
        uv_close((uv_handle_t *)&m->process, on_process_closed);
    }
}

/* --- its disk --- */

static void on_measured(struct sync_probe *probe)
{
    struct member *m = FLY_CONTAINER(probe, struct member, probe);

    m->open--;
    finish(m);
}

void member_measure(struct member *m)
{
    if (!m->probe.runs) {
        m->open++;
        sync_probe_begin(&m->probe);
    }
}

int member_dir(const struct member *m)
{
    return m->folder.fd;
}

const struct folder *member_folder(const struct member *m)
{
    return &m->folder;
}

uint32_t member_sync_ms(const struct member *m)
{
    return m->probe.sync_ms;
}

bool member_wait(struct member *m, uint32_t election_ms)
{
    m->election_ms = election_ms;
    return m->runs && m->seat != 0 && (m->running_election_ms != election_ms || m->founds_slowly);
}

uint32_t member_running_election_ms(const struct member *m)
{
    return m->running_election_ms;
}

void member_restart(struct member *m, enum member_cause cause)
{
    fly_log_info(cause == MEMBER_FOR_DISTANCE ? "member.distance" : "member.slow_disk",
                 F_U64("election_ms", m->election_ms));
    m->running_election_ms = m->election_ms;
    m->founds_slowly = false;
    end(m);
}

bool member_stop(struct member *m)
{
    if (m->runs && !m->stopped) {
        end(m);
    }
    m->stopped = true;
    return m->runs;
}

/* --- seats --- */

uint32_t member_seat(const struct member *m)
{
    return m->seat;
}

bool member_fails(const struct member *m)
{
    const int only_look = WSTOPPED | WNOHANG | WNOWAIT;
    siginfo_t stopped = {0};

    if (m->awaits_version) {
        return m->ends >= FAILS || (int64_t)uv_now(m->config.loop) - m->began_ms >= GOOD_MS;
    }
    if (m->runs && !m->copy.runs && waitid(P_PID, (id_t)m->process.pid, &stopped, only_look) == 0 &&
        stopped.si_pid != 0) {
        return true;
    }
    return m->ends >= FAILS &&
           (!m->runs || (int64_t)uv_now(m->config.loop) - m->began_ms < m->lived_ms + STARTED_MS);
}

bool member_is_too_old(const struct member *m)
{
    return m->too_old;
}

bool member_is_too_new(const struct member *m)
{
    return m->too_new_ms != 0 &&
           (!m->runs || (int64_t)uv_now(m->config.loop) - m->began_ms < STARTED_MS);
}

bool member_is_unfit(const struct member *m)
{
    return member_is_too_new(m) && (int64_t)uv_now(m->config.loop) - m->too_new_ms < UNFIT_MS;
}

bool member_is_learner(const struct member *m)
{
    return m->is_learner;
}

void member_note_vote(struct member *m)
{
    struct fly_error error;

    m->is_learner = m->is_learner && folder_remove(&m->folder, LEARNER_FILE, &error) != FLY_OK;
}

bool member_founded(const struct member *m)
{
    return folder_has(&m->folder, FOUNDED_FILE);
}

static enum fly_status write_seat(struct member *m, uint32_t seat, const char *members,
                                  enum member_way way, struct fly_error *error)
{
    const enum fly_status status = seat_file_write(&m->folder, seat, way, members, error);

    if (status == FLY_OK) {
        m->seat = seat;
        m->way = way;
        (void)snprintf(m->members, sizeof m->members, "%s", members);
    }
    return status;
}

/* The new seat may be of another cluster, whose version is not known yet. */
static void begin_anew(struct member *m, bool is_learner)
{
    struct fly_error error;

    fly_log_info("member.seat", F_U64("seat", m->seat), F_STR("members", m->members));
    m->minor = 0;
    (void)member_program_write_version(&m->folder, 0, &error);
    if (is_learner) {
        m->is_learner = folder_write(&m->folder, LEARNER_FILE, "", 0, &error) == FLY_OK;
    } else {
        member_note_vote(m);
    }
    m->pause_ms = 0;
    m->ends = 0;
    if (m->runs) { /* what runs has another seat */
        end(m);
    } else {
        (void)uv_timer_stop(&m->again);
        start(m);
    }
}

enum fly_status member_sit(struct member *m, uint32_t seat, const char *members, bool founds,
                           struct fly_error *error)
{
    enum fly_status status = founds ? folder_write(&m->folder, FOUNDED_FILE, "", 0, error) : FLY_OK;

    if (status == FLY_OK) {
        status = write_seat(m, seat, members, founds ? FOUNDS : JOINS, error);
    }
    if (status == FLY_OK) {
        member_program_use_system(&m->folder);
        m->founds_slowly = founds && m->probe.sync_ms != 0;
        begin_anew(m, seat != 0 && !founds);
    }
    return status;
}

enum fly_status member_retire(struct member *m, struct fly_error *error)
{
    const enum fly_status status = write_seat(m, 0, "", JOINS, error);

    if (status == FLY_OK) {
        fly_log_info("member.seat", F_U64("seat", 0), F_STR("members", ""));
        m->awaits_version = false;
        if (!member_stop(m)) {
            (void)uv_timer_stop(&m->again); /* a start without a seat deletes the data */
        }
    }
    return status;
}

/* The highest seat whose data is on the disk, preferring data that is not superseded; 0: there is
 * none. */
static uint32_t find_stored_seat(const struct member *m)
{
    DIR *dir = opendir(m->dir);
    uint32_t current = 0;
    uint32_t superseded = 0;

    for (const struct dirent *e = NULL; dir != NULL && (e = readdir(dir)) != NULL;) {
        struct node_id node;
        uint32_t seat = 0;
        if (council_name_read(e->d_name, &node, &seat) && council_is_node(&node, &m->config.node)) {
            uint32_t *last = superseded_is(&m->folder, e->d_name) ? &superseded : &current;
            *last = seat > *last ? seat : *last;
        }
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    return current != 0 ? current : superseded;
}

uint32_t member_last_seat(const struct member *m)
{
    return m->seat != 0 ? m->seat : find_stored_seat(m);
}

enum fly_status member_supersede(struct member *m, struct fly_error *error)
{
    char data[COUNCIL_NAME_SIZE];
    char path[sizeof m->dir + COUNCIL_NAME_SIZE];

    council_name(&m->config.node, member_last_seat(m), data);
    if (!folder_has(&m->folder, data) || superseded_is(&m->folder, data)) {
        return FLY_OK;
    }
    const enum fly_status status = superseded_set(&m->folder, data, true, error);
    if (status == FLY_OK) {
        (void)snprintf(path, sizeof path, "%s/%s", m->dir, data);
        fly_log_warn("store.superseded", F_STR("copy", path),
                     F_STR("effect", "changes that only this copy has are not in effect"));
    }
    return status;
}

/* --- rescues --- */

/* The copy's etcd writes to the same log, and its refusal is not that of the member's process. */
static void skip_log(struct member *m)
{
    const int log = member_disk_open_log(m->folder.fd);

    if (log >= 0) {
        m->log_from = member_program_log_size(log);
        (void)close(log);
    }
}

static void on_copy_done(struct member_copy *copy)
{
    struct member *m = FLY_CONTAINER(copy, struct member, copy);

    m->open--;
    if (m->closing) {
        finish(m);
    } else {
        skip_log(m);
        m->config.copied(m->config.user);
    }
}

const struct copy_report *member_copy_report(const struct member *m)
{
    return m->copy.runs ? NULL : &m->copy.report;
}

void member_prepare_copy(struct member *m)
{
    const bool has_process = m->runs && !uv_is_closing((uv_handle_t *)&m->process);
    char data[COUNCIL_NAME_SIZE];

    council_name(&m->config.node, member_last_seat(m), data);
    m->open++;
    m->copy_until_ms = (int64_t)uv_now(m->config.loop) + COPY_KEPT_MS;
    member_copy_prepare(&m->copy, data, has_process ? m->process.pid : 0, m->seat != 0, m->minor);
}

void member_restore(struct member *m, uint32_t seat)
{
    m->open++;
    member_copy_restore(&m->copy, &m->config.node, seat);
}

/* The seat comes first: a start with the former one would delete the restored data. */
enum fly_status member_rescue(struct member *m, uint32_t seat, struct fly_error *error)
{
    const struct council_member self = {.node = m->config.node, .seat = seat};
    char data[COUNCIL_NAME_SIZE];
    char text[ROSTER_TEXT_SIZE];

    council_name(&m->config.node, seat, data);
    roster_text(&self, 1, text);
    if (m->copy.is_packaged) {
        member_program_try_packaged(&m->folder);
    }
    m->too_old = false;
    const enum fly_status status = write_seat(m, seat, text, JOINS, error);
    if (status == FLY_OK) {
        member_copy_install(&m->folder, data);
        m->copy_until_ms = (int64_t)uv_now(m->config.loop) + STARTED_MS;
        begin_anew(m, false);
    }
    return status;
}

void member_turn(struct member *m)
{
    const int64_t now_ms = (int64_t)uv_now(m->config.loop);
    const int64_t pause_ms = m->awaits_version ? 0 : m->minor == 0 ? FIRST_VERSION_MS : VERSION_MS;

    if (m->seat != 0 && !m->stopped && now_ms - m->version_ms >= pause_ms) {
        ask_version(m);
    }
    if (m->seat != 0 && m->runs && now_ms - m->began_ms >= STARTED_MS) {
        m->too_new_ms = 0;
    }
    if (m->seat != 0 && m->runs && now_ms - m->began_ms >= GOOD_MS) {
        m->too_old = false;
    }
    if (m->copy_until_ms != 0 && now_ms >= m->copy_until_ms && !m->copy.runs) {
        m->copy_until_ms = 0;
        m->open++;
        member_copy_discard(&m->copy);
    }
}

/* --- its life --- */

enum fly_status member_settled(struct member *m, struct fly_error *error)
{
    char members[ROSTER_TEXT_SIZE];

    (void)fly_copy_string(members, sizeof members, m->members);
    return m->way == JOINS ? FLY_OK : write_seat(m, m->seat, members, JOINS, error);
}

static void resume(struct member *m)
{
    char data[COUNCIL_NAME_SIZE];
    struct fly_error error;

    m->minor = member_program_read_version(&m->folder);
    m->is_learner = folder_has(&m->folder, LEARNER_FILE);
    m->copy_until_ms =
        member_copy_exists(&m->folder) ? (int64_t)uv_now(m->config.loop) + STARTED_MS : 0;
    if (m->way == RESCUED && member_retire(m, &error) != FLY_OK) { /* it is a copy for the next */
        note_refusal(m, error.text);
    } else if (m->seat != 0) {
        council_name(&m->config.node, m->seat, data);
        member_copy_install(&m->folder, data); /* the node may have died in member_rescue */
        /* without its data it is no copy, unless it turns out to run */
        m->ends = has_data(m) ? 0 : FAILS;
        start(m);
    }
}

enum fly_status member_create(struct member **out, const struct member_config *config,
                              struct fly_error *error)
{
    struct member *m = calloc(1, sizeof *m);

    FLY_CHECK(m != NULL);
    m->config = *config;
    (void)snprintf(m->dir, sizeof m->dir, "%s/etcd", config->state);
    if (mkdir(m->dir, 0700) != 0 && errno != EEXIST) {
        enum fly_status status =
            fly_error_set(error, FLY_INTERNAL, "%.200s: %s", m->dir, strerror(errno));
        free(m);
        return status;
    }
    m->folder = folder_part(m->dir);
    enum fly_status status = seat_file_read(&m->folder, &m->seat, &m->way, m->members, error);
    if (status != FLY_OK) {
        folder_close(&m->folder);
        free(m);
        return status;
    }
    FLY_CHECK(uv_timer_init(config->loop, &m->again) == 0);
    m->again.data = m;
    m->election_ms = COUNCIL_ELECTION_MS;
    m->probe = (struct sync_probe){.loop = config->loop, .dir = m->folder.fd, .done = on_measured};
    m->version = (struct version_probe){.loop = config->loop, .done = on_version};
    m->copy = (struct member_copy){.loop = config->loop, .etcd = &m->folder, .done = on_copy_done};
    m->open = 2; /* this and the doors */
    m->doors = doors_create(&(struct doors_config){
        .loop = config->loop, .dir = m->folder.fd, .wanted = config->wanted, .user = config->user});
    resume(m);
    *out = m;
    return FLY_OK;
}

static void on_doors_closed(void *user)
{
    struct member *m = user;

    m->open--;
    finish(m);
}

void member_close(struct member *m, void (*closed)(void *user), void *user)
{
    m->closing = true;
    m->closed = closed;
    m->closed_user = user;
    version_probe_cancel(&m->version);
    member_copy_cancel(&m->copy);
    doors_close(m->doors, on_doors_closed, m);
    if (!member_stop(m)) {
        uv_close((uv_handle_t *)&m->again, on_timer_closed);
    }
}
