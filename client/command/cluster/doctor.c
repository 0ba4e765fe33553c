/*
 * flyrpc doctor - what is wrong with the cluster as it is seen from here, each with the line that
 * mends it.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>

#include "client/apps/app_findings.h"
#include "client/apps/app_list.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/machine_list.h"
#include "client/cli/print.h"
#include "client/command/auth/key_findings.h"
#include "client/command/backup/backup_findings.h"
#include "client/command/domains/domain_findings.h"
#include "client/lib/config/own_node.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "fly/v1/admin.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/base/check.h"
#include "proto/base/disk_space.h"
#include "proto/base/time.h"

enum { CONNECT_MS = 2000, CLOCK_MS = 500, DISK_PERCENT_MIN = 10, WORDS_SIZE = 512 };

#define DAY_MS INT64_C(86400000)

struct doctor {
    struct command *command;
    json_t *array;
    size_t wrong;
    char words[WORDS_SIZE]; /* of the finding that comes next */
};

static const char *words(struct doctor *d, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static const char *words(struct doctor *d, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(d->words, sizeof d->words, format, args);
    va_end(args);
    return d->words;
}

/* `mend` NULL: all is well. */
static void put(struct doctor *d, const char *about, const char *what, const char *mend)
{
    char clean[WORDS_SIZE];

    json_t *object =
        json_pack("{ss,sb,ss,ss?}", "about", about, "ok", mend == NULL, "what", what, "mend", mend);
    FLY_CHECK(object != NULL && json_array_append_new(d->array, object) == 0);
    d->wrong += mend != NULL;
    if (d->command->json) {
        return;
    }
    text_clean(what, clean, sizeof clean);
    (void)printf("%-5s  %-12s  %s\n", mend == NULL ? "ok" : "WRONG", about, clean);
    if (mend != NULL) {
        text_clean(mend, clean, sizeof clean);
        (void)printf("       %-12s  %s\n", "", clean);
    }
}

/* --- what the members say --- */

static bool lives(const Fly__V1__Member *m)
{
    return m->state == FLY__V1__MEMBER_STATE__MEMBER_ALIVE;
}

static bool admits(const Fly__V1__Member *m)
{
    for (size_t i = 0; i < m->n_roles; i++) {
        if (strcmp(m->roles[i], "admit") == 0) {
            return true;
        }
    }
    return false;
}

static void advise_on_loss(const Fly__V1__MembersReply *all, const Fly__V1__Member *m,
                           char advice[static WORDS_SIZE])
{
    bool has_only_keys = admits(m);
    char slice[48] = "";

    for (size_t i = 0; i < all->n_members; i++) {
        has_only_keys = has_only_keys && (all->members[i] == m || !admits(all->members[i]));
    }
    if (has_only_keys) {
        (void)snprintf(advice, WORDS_SIZE,
                       "on %s: sudo systemctl restart flynode; if the node is permanently lost, "
                       "restore it from a backup, because it holds the cluster's signing keys",
                       m->name);
        return;
    }
    if (m->n_slices > 0) {
        (void)snprintf(slice, sizeof slice, "flyrpc slice forget %.6s, then ", m->slices[0]->slice);
    }
    (void)snprintf(advice, WORDS_SIZE,
                   "on %s: sudo systemctl restart flynode; if the node is permanently lost and has "
                   "no backup: %sflyrpc members forget %s",
                   m->name, slice, m->name);
}

/* The summary is that of node/council/replicas.c. */
static bool lacks_quorum(const Fly__V1__MembersReply *all)
{
    static const char start[] = "Slices are unavailable";

    return strncmp(all->copies, start, strlen(start)) == 0;
}

static void look_at_quorum(struct doctor *d, const Fly__V1__MembersReply *all)
{
    if (lacks_quorum(all)) {
        put(d, "store", words(d, "etcd has no quorum. %s", all->copies),
            "start the unreachable nodes; running programs continue, unless they have a failover "
            "time; if those nodes are permanently lost: flyrpc store rescue");
    }
}

static void look_at_life(struct doctor *d, const Fly__V1__MembersReply *all)
{
    size_t before = d->wrong;
    char mend[WORDS_SIZE];

    for (size_t i = 0; i < all->n_members; i++) {
        const Fly__V1__Member *m = all->members[i];
        if (m->state == FLY__V1__MEMBER_STATE__MEMBER_DEAD ||
            m->state == FLY__V1__MEMBER_STATE__MEMBER_SUSPECT) {
            advise_on_loss(all, m, mend);
            put(d, "nodes", words(d, "%s is unreachable", m->name), mend);
        } else if (lives(m) && !m->serving && !lacks_quorum(all)) {
            (void)snprintf(mend, sizeof mend, "on %s: journalctl -u flynode", m->name);
            put(d, "nodes", words(d, "%s is alive but does not serve requests", m->name), mend);
        }
        for (size_t j = 0; j < m->n_notes; j++) {
            put(d, "nodes", words(d, "%s: %s", m->name, m->notes[j]), "flyrpc slice list");
        }
    }
    if (d->wrong == before) {
        put(d, "nodes", words(d, "all nodes are reachable and serving: %zu", all->n_members), NULL);
    }
}

/* Each edge is called from here: a firewall between is seen by nobody else. */
static void look_at_ports(struct doctor *d, const Fly__V1__MembersReply *all)
{
    size_t before = d->wrong;
    size_t edges = 0;
    char mend[WORDS_SIZE];

    for (size_t i = 0; i < all->n_members; i++) {
        const Fly__V1__Member *m = all->members[i];
        struct session session;
        struct failure failure = {0};
        bool edge = false;
        for (size_t j = 0; j < m->n_roles; j++) {
            edge = edge || strcmp(m->roles[j], "edge") == 0;
        }
        if (!edge || !lives(m) || m->rpc[0] == '\0') {
            continue;
        }
        edges++;
        session_init(&session, m->rpc, d->command->settings.token);
        session.ca_pem = d->command->session.ca_pem;
        if (session_connect(&session, CONNECT_MS, &failure) != FLY_OK) {
            (void)snprintf(mend, sizeof mend,
                           "on %s: open the firewall from this machine to %s, for example with "
                           "sudo ufw allow 7401/tcp",
                           m->name, m->rpc);
            put(d, "ports",
                words(d, "%s is unreachable from this machine: %.200s", m->name, failure.message),
                mend);
        }
        failure_fini(&failure);
        session_fini(&session);
    }
    if (d->wrong == before) {
        put(d, "ports", words(d, "all edges are reachable from this machine: %zu", edges), NULL);
    }
}

static void look_at_clocks(struct doctor *d, const Fly__V1__MembersReply *all)
{
    size_t before = d->wrong;
    char mend[WORDS_SIZE];

    for (size_t i = 0; i < all->n_members; i++) {
        const Fly__V1__Member *m = all->members[i];
        if (lives(m) && m->clock_known &&
            (m->clock_ahead_ms > CLOCK_MS || m->clock_ahead_ms < -CLOCK_MS)) {
            (void)snprintf(mend, sizeof mend, "on %s: sudo timedatectl set-ntp true", m->name);
            put(d, "clocks",
                words(d, "the clock of %s is %.1f s %s the other nodes", m->name,
                      (double)(m->clock_ahead_ms < 0 ? -m->clock_ahead_ms : m->clock_ahead_ms) /
                          1000,
                      m->clock_ahead_ms < 0 ? "behind" : "ahead of"),
                mend);
        }
    }
    if (d->wrong == before) {
        put(d, "clocks", "all clocks are in sync", NULL);
    }
}

static void look_at_certificates(struct doctor *d, const Fly__V1__MembersReply *all, int64_t now_ms)
{
    size_t before = d->wrong;
    int64_t first_ms = INT64_MAX;
    char mend[WORDS_SIZE];

    for (size_t i = 0; i < all->n_members; i++) {
        const Fly__V1__Member *m = all->members[i];
        int64_t until_ms = m->credential_expires_at_ms;
        if (!lives(m) || until_ms == 0) {
            continue;
        }
        first_ms = until_ms < first_ms ? until_ms : first_ms;
        if (until_ms - now_ms < 30 * DAY_MS) { /* half a year ago it should have got another one */
            (void)snprintf(mend, sizeof mend,
                           "start a node with the admit role, or on %s: sudo flynode join TOKEN, "
                           "with a token from flyrpc join-token create",
                           m->name);
            put(d, "certificates",
                words(d, "the certificate of %s expires in %lld days and was not renewed", m->name,
                      (long long)((until_ms - now_ms) / DAY_MS)),
                mend);
        }
    }
    if (d->wrong == before) {
        put(d, "certificates",
            words(d, "the next expiry is in %lld days; renewal is automatic",
                  first_ms == INT64_MAX ? 0 : (long long)((first_ms - now_ms) / DAY_MS)),
            NULL);
    }
}

static void look_at_versions(struct doctor *d, const Fly__V1__MembersReply *all)
{
    size_t before = d->wrong;
    const char *newest = FLY_VERSION;
    char mend[WORDS_SIZE];

    for (size_t i = 0; i < all->n_members; i++) {
        const char *its = all->members[i]->version_text;
        newest = lives(all->members[i]) && strverscmp(its, newest) > 0 ? its : newest;
    }
    for (size_t i = 0; i < all->n_members; i++) {
        const Fly__V1__Member *m = all->members[i];
        if (lives(m) && strcmp(m->version_text, newest) != 0) {
            (void)snprintf(mend, sizeof mend, "on %s: ./deploy/install", m->name);
            put(d, "versions",
                words(d, "%s runs %s, but the newest node runs %s", m->name, m->version_text,
                      newest),
                mend);
        }
    }
    if (strcmp(newest, FLY_VERSION) != 0) {
        put(d, "versions", words(d, "this flyrpc is %s, but nodes run %s", FLY_VERSION, newest),
            "on this machine: ./deploy/install");
    }
    if (d->wrong == before) {
        put(d, "versions", words(d, "all nodes run %s", newest), NULL);
    }
}

/* --- the rest --- */

static void look_at_host_disks(struct doctor *d, const struct machine_list *list)
{
    const size_t before = d->wrong;
    size_t hosts = 0;
    char mend[WORDS_SIZE];

    for (size_t i = 0; i < list->count; i++) {
        const Fly__V1__Machine *m = list->machines[i];
        if (m->host == NULL || m->host->disk_bytes == 0) {
            continue;
        }
        hosts++;
        if (disk_space_is_low(m->host->disk_bytes, m->host->disk_free_bytes)) {
            (void)snprintf(mend, sizeof mend,
                           "free disk space on %s: destroy unused apps, remove volumes and "
                           "snapshots, or run flyrpc images prune",
                           m->name);
            put(d, "host disks",
                words(d,
                      "%s has %llu MB of %llu MB free; at %llu MB, deploys fail and the disks of "
                      "VMs stop growing",
                      m->name, (unsigned long long)m->host->disk_free_bytes / 1000000,
                      (unsigned long long)m->host->disk_bytes / 1000000,
                      (unsigned long long)disk_space_reserve(m->host->disk_bytes) / 1000000),
                mend);
        }
    }
    if (hosts > 0 && d->wrong == before) {
        put(d, "host disks", words(d, "hosts with enough free disk space: %zu", hosts), NULL);
    }
}

static void look_at_runtimes(struct doctor *d)
{
    struct machine_list list = {.count = 0};
    size_t before = d->wrong;
    size_t hosts = 0;
    char mend[WORDS_SIZE];

    if (machine_list_fetch(d->command, "", "", 0, &list) == EXIT_DONE) {
        for (size_t i = 0; i < list.count; i++) {
            const Fly__V1__Machine *m = list.machines[i];
            hosts += m->programs ? 1 : 0;
            if (m->host != NULL && !m->programs && strcmp(m->state, "unreachable") != 0) {
                (void)snprintf(
                    mend, sizeof mend,
                    "on %s: sudo apt install crun slirp4netns e2fsprogs && sudo systemctl "
                    "restart flyagent flynode",
                    m->name);
                put(d, "runtimes", words(d, "%s accepts VMs but cannot run programs", m->name),
                    mend);
            }
        }
    }
    if (d->wrong == before) {
        put(d, "runtimes", words(d, "machines that run programs: %zu", hosts), NULL);
    }
    look_at_host_disks(d, &list);
    machine_list_fini(&list);
}

static void put_key_finding(void *user, const char *text, const char *fix)
{
    put(user, "keys", text, fix);
}

static void put_app_finding(void *user, const char *problem, const char *fix)
{
    put(user, "apps", problem, fix);
}

static void put_domain_finding(void *user, const char *text, const char *fix)
{
    put(user, "domains", text, fix);
}

static void put_backup_finding(void *user, const char *text, const char *fix)
{
    put(user, "backups", text, fix);
}

static void look_at_apps(struct doctor *d)
{
    struct app_list list = {0};
    struct failure failure = {0};
    const size_t before = d->wrong;

    if (app_list_all(d->command, &list, &failure) != FLY_OK) {
        put(d, "apps", words(d, "cannot list the apps: %s", failure.message),
            "fix any unreachable nodes, then run flyrpc apps");
    }
    for (size_t i = 0; i < list.count; i++) {
        app_findings(list.apps[i], put_app_finding, d);
    }
    if (d->wrong == before && list.missing[0] == '\0') {
        put(d, "apps", words(d, "no app is degraded or has failed: %zu checked", list.count), NULL);
    }
    failure_fini(&failure);
    app_list_fini(&list);
}

static void look_at_disk(struct doctor *d)
{
    char folder[SETTINGS_PATH_SIZE];
    struct statvfs disk;

    if (!own_node_folder(folder) || statvfs(folder, &disk) != 0 || disk.f_blocks == 0) {
        return;
    }
    unsigned percent = (unsigned)(disk.f_bavail * 100 / disk.f_blocks);
    (void)words(d, "%u %% free on the disk that stores the local node's log (%.200s)", percent,
                folder);
    put(d, "disk", d->words,
        percent < DISK_PERCENT_MIN ? "free up disk space, or move the directory to another disk"
                                   : NULL);
}

static void look_at_token(struct doctor *d, int64_t now_ms)
{
    struct token_claims claims;

    if (!token_claims_peek(d->command->settings.token, &claims)) {
        return;
    }
    int64_t left_ms = claims.expires_ms > now_ms ? claims.expires_ms - now_ms : 0;
    char left[COMMAND_AGE_TEXT];
    command_age_text((uint64_t)left_ms, left);
    (void)words(d, "your token belongs to %s and expires in %s%s", claims.subject, left,
                claims.renew_s != 0 ? " if unused" : "");
    put(d, "token", d->words,
        claims.renew_s == 0 && left_ms < 3 * DAY_MS &&
                claims.expires_ms - claims.issued_ms > 7 * DAY_MS
            ? "flyrpc token create --scope LIST --ttl 90d"
            : NULL);
}

COMMAND_MAIN(command_doctor)
{
    const struct command_spec spec = {
        .name = "flyrpc doctor",
        .doc = "Checks the cluster for problems and suggests a fix for each.\v"
               "Checks nodes, ports, clocks, certificates, keys, versions, runtimes, the disk "
               "space of hosts, apps, backups, domains and your "
               "token. On a "
               "node's machine, also checks the disk. Exits 1 if a check fails. Needs a token with "
               "scope read.",
    };
    Fly__V1__MembersRequest request = FLY__V1__MEMBERS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct command command;
    struct doctor d = {.command = &command, .array = json_array()};
    int code = EXIT_DONE;

    FLY_CHECK(d.array != NULL);
    command_begin(&command, &spec, argc, argv);
    if (command_call(&command, &rpc_admin_members, &request.base, false, &reply, &code) == FLY_OK) {
        const Fly__V1__MembersReply *all = (const Fly__V1__MembersReply *)reply.message;
        int64_t now_ms = session_wall_ms(&command.session);
        look_at_quorum(&d, all);
        look_at_life(&d, all);
        look_at_ports(&d, all);
        look_at_clocks(&d, all);
        look_at_certificates(&d, all, now_ms);
        key_findings(&command, put_key_finding, &d);
        look_at_versions(&d, all);
        if (!lacks_quorum(all)) { /* without it, no host reports its runtime or its replicas */
            look_at_runtimes(&d);
            look_at_apps(&d);
            backup_findings(&command, put_backup_finding, &d);
        }
        domain_findings(&command, put_domain_finding, &d);
        look_at_disk(&d);
        look_at_token(&d, now_ms);
        if (command.json) {
            command_put_json_lines(json_incref(d.array));
        }
        code = d.wrong > 0 ? EXIT_ERROR : EXIT_DONE;
    }
    rpc_reply_fini(&reply);
    json_decref(d.array);
    return command_end(&command, code);
}
