#include "client/command/doctor/doctor_nodes.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/command/doctor/doctor_clock.h"
#include "client/command/doctor/doctor_gossip.h"
#include "client/command/doctor/doctor_inventory.h"
#include "client/command/doctor/doctor_store.h"
#include "client/lib/session/address.h"
#include "client/machines/roster.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"
#include "proto/model/cluster_version.h"
#include "proto/model/note_kind.h"
#include "proto/model/old_member.h"
#include "proto/model/ports/firewall.h"
#include "proto/model/store_health.h"

enum { CONNECT_MS = 2000, PROBES_AT_ONCE = 16, CLOCK_MS = 500, CA_WARNING_DAYS = 90 };

#define DAY_MS INT64_C(86400000)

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
                           char advice[static DOCTOR_TEXT_SIZE])
{
    bool has_only_keys = admits(m);

    for (size_t i = 0; i < all->n_members; i++) {
        has_only_keys = has_only_keys && (all->members[i] == m || !admits(all->members[i]));
    }
    if (has_only_keys) {
        (void)snprintf(advice, DOCTOR_TEXT_SIZE,
                       "on %s: sudo systemctl restart flynode; if the node is permanently lost, "
                       "restore it from a backup, because it holds the cluster's signing keys",
                       m->name);
        return;
    }
    (void)snprintf(advice, DOCTOR_TEXT_SIZE,
                   "on %s: sudo systemctl restart flynode; if the node is permanently lost: "
                   "flyrpc machines remove %s",
                   m->name, m->name);
}

bool doctor_lacks_quorum(const Fly__V1__MembersReply *all)
{
    return store_health_read(all->store).state == STORE_STATE(UNAVAILABLE);
}

static bool has_absent(const Fly__V1__MembersReply *all)
{
    for (size_t i = 0; i < all->n_members; i++) {
        if (!lives(all->members[i])) {
            return true;
        }
    }
    return all->n_missing > 0;
}

/* Other findings explain why these nodes refuse connections. */
static bool is_unlinked(const Fly__V1__Member *m)
{
    return lives(m) && m->link_fault[0] != '\0' && !m->too_old && !m->in_other_store &&
           !m->disk_failed;
}

static bool has_unlinked(const Fly__V1__MembersReply *all)
{
    for (size_t i = 0; i < all->n_members; i++) {
        if (is_unlinked(all->members[i])) {
            return true;
        }
    }
    return false;
}

static void report_link(struct doctor *d, const Fly__V1__MembersReply *all,
                        const Fly__V1__Member *m)
{
    const char *self = "the answering node";
    char fix[DOCTOR_TEXT_SIZE];

    for (size_t i = 0; i < all->n_members; i++) {
        self = all->members[i]->self ? all->members[i]->name : self;
    }
    (void)snprintf(fix, sizeof fix,
                   "let TCP reach %.80s through every firewall, and check that the network carries "
                   "packets as large as the hosts' MTU",
                   m->rpc);
    doctor_put(d, FINDING_NODE_LINK_DOWN, m->name,
               doctor_text(d, "%.63s answers gossip, but %.63s cannot connect to it: %.160s",
                           m->name, self, m->link_fault),
               fix);
}

static void look_at_quorum(struct doctor *d, const Fly__V1__MembersReply *all)
{
    const struct store_health store = store_health_read(all->store);

    if (doctor_explains_store(d, all)) {
        return;
    }
    if (doctor_lacks_quorum(all) && has_unlinked(all)) {
        doctor_put(d, FINDING_QUORUM_LOST, NULL,
                   "etcd has no quorum, and running nodes cannot connect to each other",
                   "repair the connections between those nodes; the store then recovers by itself");
    } else if (doctor_lacks_quorum(all)) {
        doctor_put(
            d, FINDING_QUORUM_LOST, NULL, doctor_text(d, "etcd has no quorum. %s", all->copies),
            "start the unreachable nodes; running programs continue, unless they have a failover "
            "time; if those nodes are permanently lost: flyrpc cluster store rescue --addr "
            "ADDRESS, with the address of a running peer");
    } else if (store.last_member[0] != '\0' && has_absent(all)) {
        doctor_put(
            d, FINDING_QUORUM_FRAGILE, NULL,
            doctor_text(d, "Only %s stores the slices: if it stops, the other nodes wait for it.",
                        store.last_member),
            "start the other nodes; if you shut this one down too, start it first");
    }
}

static void leave_node_unknown(struct doctor *d, const char *name)
{
    doctor_unknown(d, "host:%s", name);
    doctor_unknown(d, "failed_disk:%s", name);
    doctor_unknown(d, "certificate:node/%s", name);
}

/* Returns whether the node is down because its machine has come back with another address. */
static bool report_stray(struct doctor *d, const Fly__V1__MembersReply *all, const char *name)
{
    char fix[DOCTOR_TEXT_SIZE];

    for (size_t i = 0; i < all->n_strays; i++) {
        const Fly__V1__StrayNode *stray = all->strays[i];
        if (strcmp(stray->name, name) == 0) {
            (void)snprintf(
                fix, sizeof fix,
                "give %s its former address again; or there, set \"advertise\" to \"auto\" or the "
                "new one in /etc/flylight/flynode.json, and restart flynode",
                name);
            doctor_put(d, FINDING_NODE_ADDRESS_CHANGED, name,
                       doctor_text(d,
                                   "%s cannot start, because its machine has come back with "
                                   "another address, %.64s",
                                   name, stray->address),
                       fix);
            doctor_alert(d, "host:%s", name);
            leave_node_unknown(d, name);
            return true;
        }
    }
    return false;
}

/* The roles of a missing node are not known, so it may hold the only keys. */
static void report_missing(struct doctor *d, const Fly__V1__MembersReply *all, const char *name)
{
    char fix[DOCTOR_TEXT_SIZE];
    bool has_keys = false;

    for (size_t i = 0; i < all->n_members; i++) {
        has_keys = has_keys || admits(all->members[i]);
    }
    if (has_keys) {
        (void)snprintf(
            fix, sizeof fix,
            "start %s, or if it runs, let UDP to and from its gossip port (7400 by default) "
            "through the firewall; if it is permanently lost: flyrpc machines remove %s",
            name, name);
    } else {
        (void)snprintf(fix, sizeof fix, "start %s, which may hold the cluster's signing keys",
                       name);
    }
    doctor_put(d, FINDING_NODE_MISSING, name,
               doctor_text(d, "%s is missing: it was a member, and has not come back", name), fix);
    doctor_alert(d, "host:%s", name);
    leave_node_unknown(d, name);
}

/* A machine that was installed again has its old name. */
static bool has_successor(const Fly__V1__MembersReply *all, const Fly__V1__Member *m)
{
    for (size_t i = 0; i < all->n_members; i++) {
        if (lives(all->members[i]) && strcmp(all->members[i]->name, m->name) == 0) {
            return true;
        }
    }
    return false;
}

static void advise_on_note(const Fly__V1__Member *m, size_t note,
                           char advice[static DOCTOR_TEXT_SIZE])
{
    if (note == 0 && m->note_kind == NOTE_KIND(NO_TLS)) {
        (void)snprintf(advice, DOCTOR_TEXT_SIZE,
                       "on %s: journalctl -u flynode --grep names; the traffic is encrypted again "
                       "once HAProxy listens there",
                       m->name);
    } else {
        (void)snprintf(advice, DOCTOR_TEXT_SIZE, "flyrpc cluster slice list");
    }
}

static void report_note(struct doctor *d, const Fly__V1__Member *m, size_t note)
{
    char fix[DOCTOR_TEXT_SIZE];

    if (note == 0 && m->note_kind == NOTE_KIND(TWIN)) {
        doctor_put(d, FINDING_NODE_COPIED, m->name,
                   doctor_text(d, "%s runs at %s, and %s", m->name, m->gossip, m->notes[0]),
                   "on the machine that has the copy, stop flynode and join again with an empty "
                   "state directory; this finding ends five minutes later");
        return;
    }
    advise_on_note(m, note, fix);
    doctor_put(d, FINDING_NODE_FAULT, m->name, doctor_text(d, "%s: %s", m->name, m->notes[note]),
               fix);
}

/* Members with one name are sorted by id, so each later one is reported beside the first. */
static void report_namesake(struct doctor *d, const Fly__V1__MembersReply *all,
                            const Fly__V1__Member *m)
{
    const Fly__V1__Member *first = roster_namesake(all, m);

    if (first != NULL && m->state != FLY__V1__MEMBER_STATE__MEMBER_LEFT &&
        strcmp(first->id, m->id) < 0) {
        doctor_put(d, FINDING_NODE_NAME_SHARED, m->name,
                   doctor_text(d, "two nodes are named %s: %s at %s, and %s at %s", m->name,
                               first->id, first->gossip, m->id, m->gossip),
                   "for one of them: flyrpc machines drain ID, then flyrpc members revoke --force "
                   "ID; join that machine again with an empty state directory and another --name");
    }
}

static void look_at_life(struct doctor *d, const Fly__V1__MembersReply *all)
{
    size_t before = d->wrong;
    char fix[DOCTOR_TEXT_SIZE];

    for (size_t i = 0; i < all->n_members; i++) {
        const Fly__V1__Member *m = all->members[i];
        if (lives(m) && m->disk_full && !m->disk_failed) {
            doctor_report_full_disk(d, m->name);
        }
        if (m->in_other_store || (lives(m) && m->disk_full && !m->disk_failed)) {
            leave_node_unknown(d, m->name); /* its other symptoms have that cause */
            continue;
        }
        if (!has_successor(all, m) && report_stray(d, all, m->name)) {
            continue;
        }
        if (m->state == FLY__V1__MEMBER_STATE__MEMBER_DEAD ||
            m->state == FLY__V1__MEMBER_STATE__MEMBER_SUSPECT) {
            advise_on_loss(all, m, fix);
            doctor_put(d, FINDING_NODE_DOWN, m->name, doctor_text(d, "%s is unreachable", m->name),
                       fix);
            if (m->state == FLY__V1__MEMBER_STATE__MEMBER_DEAD) {
                doctor_alert(d, "host:%s", m->name);
            }
        } else if (m->state == FLY__V1__MEMBER_STATE__MEMBER_LEFT && !has_successor(all, m)) {
            advise_on_loss(all, m, fix);
            doctor_put(d, FINDING_NODE_DOWN, m->name, doctor_text(d, "%s is shut down", m->name),
                       fix);
            doctor_alert(d, "host:%s", m->name);
        } else if (is_unlinked(m)) {
            report_link(d, all, m);
        } else if (lives(m) && !m->serving && !m->too_old && !m->disk_failed &&
                   !doctor_lacks_quorum(all)) {
            (void)snprintf(fix, sizeof fix, "on %s: journalctl -u flynode", m->name);
            doctor_put(d, FINDING_NODE_NOT_SERVING, m->name,
                       doctor_text(d, "%s is alive but does not serve requests", m->name), fix);
        }
        if (lives(m) ? !m->serving : !has_successor(all, m)) {
            leave_node_unknown(d, m->name);
        }
        for (size_t j = 0; j < m->n_notes && !m->too_old && !(lives(m) && m->disk_failed); j++) {
            if (j > 0 || !doctor_report_inventory_note(d, m)) {
                report_note(d, m, j);
            }
        }
        report_namesake(d, all, m);
    }
    for (size_t i = 0; i < all->n_missing; i++) {
        if (!report_stray(d, all, all->missing[i])) {
            report_missing(d, all, all->missing[i]);
        }
    }
    if (d->wrong == before) {
        doctor_pass(d, "nodes",
                    doctor_text(d, "all nodes are reachable and serving: %zu", all->n_members));
    }
}

static void advise_on_firewall(struct doctor *d, const Fly__V1__Member *m,
                               char fix[static DOCTOR_TEXT_SIZE])
{
    char firewall[ROSTER_FIREWALL_SIZE];
    char advice[FIREWALL_ADVICE_SIZE];
    struct address_parts rpc = {.port = ADDRESS_PORT_DEFAULT};

    (void)member_endpoint(m->rpc, &rpc);
    const struct port_range own = {(uint16_t)rpc.port, (uint16_t)rpc.port, false};
    roster_firewall(d->command, m, firewall);
    firewall_advise(firewall,
                    rpc.port == ADDRESS_PORT_DEFAULT ? firewall_node_ports
                                                     : (struct port_ranges){&own, 1},
                    advice);
    (void)snprintf(fix, DOCTOR_TEXT_SIZE, "on %.63s: %s; behind NAT, forward the port or use a VPN",
                   m->name, advice);
}

struct port_probe {
    const Fly__V1__Member *member;
    struct session session;
    struct failure failure;
    enum fly_status status;
    pthread_t thread;
    bool has_thread;
};

static void *probe_port(void *argument)
{
    struct port_probe *probe = argument;

    probe->status = session_connect(&probe->session, CONNECT_MS, &probe->failure);
    return NULL;
}

/* In parallel, because dozens of distant edges in turn would use up the command's time. */
static void probe_ports(struct doctor *d, const Fly__V1__Member *const *edges, size_t count)
{
    struct port_probe *probes = calloc(PROBES_AT_ONCE, sizeof *probes);
    char fix[DOCTOR_TEXT_SIZE];

    FLY_CHECK(probes != NULL && count <= PROBES_AT_ONCE);
    for (struct port_probe *p = probes; p < probes + count; p++) {
        p->member = edges[p - probes];
        session_init(&p->session, p->member->rpc, d->command->settings.token);
        p->session.ca_pem = d->command->session.ca_pem;
        p->has_thread = pthread_create(&p->thread, NULL, probe_port, p) == 0;
    }
    for (struct port_probe *p = probes; p < probes + count; p++) {
        if (p->has_thread) {
            (void)pthread_join(p->thread, NULL);
        } else {
            (void)probe_port(p);
        }
        if (p->status != FLY_OK) {
            advise_on_firewall(d, p->member, fix);
            doctor_put(d, FINDING_EDGE_UNREACHABLE, p->member->name,
                       doctor_text(d, "%s is unreachable from this machine: %.200s",
                                   p->member->name, p->failure.message),
                       fix);
        }
        failure_fini(&p->failure);
        session_fini(&p->session);
    }
    free(probes);
}

/* Each edge is called from here: a firewall between is seen by nobody else. */
static void look_at_ports(struct doctor *d, const Fly__V1__MembersReply *all)
{
    size_t before = d->wrong;
    size_t edges = 0;
    const Fly__V1__Member *batch[PROBES_AT_ONCE];
    size_t count = 0;

    for (size_t i = 0; i < all->n_members; i++) {
        const Fly__V1__Member *m = all->members[i];
        bool edge = false;
        for (size_t j = 0; j < m->n_roles; j++) {
            edge = edge || strcmp(m->roles[j], "edge") == 0;
        }
        if (!edge || !lives(m) || m->too_old || m->rpc[0] == '\0') {
            continue;
        }
        edges++;
        /* Behind NAT, a machine may not reach its own advertised address. */
        if (m->self && address_is_here(choices_url(&d->command->session.choices))) {
            continue;
        }
        batch[count++] = m;
        if (count == PROBES_AT_ONCE) {
            probe_ports(d, batch, count);
            count = 0;
        }
    }
    if (count > 0) {
        probe_ports(d, batch, count);
    }
    if (d->wrong == before) {
        doctor_pass(d, "ports",
                    doctor_text(d, "all edges are reachable from this machine: %zu", edges));
    }
}

static void look_at_sandboxes(struct doctor *d, const Fly__V1__MembersReply *all)
{
    for (size_t i = 0; i < all->n_members; i++) {
        if (lives(all->members[i]) && all->members[i]->unconfined) {
            doctor_put(d, FINDING_NO_SANDBOX, all->members[i]->name,
                       doctor_text(d,
                                   "%s has no Landlock, so it processes uploads, pushes and "
                                   "followed branches without a sandbox, beside its keys; boot a "
                                   "kernel with Landlock there, or let only people whom you trust "
                                   "deploy",
                                   all->members[i]->name),
                       NULL);
        }
    }
}

static void look_at_database_guards(struct doctor *d, const Fly__V1__MembersReply *all)
{
    size_t count = 0;

    for (size_t i = 0; i < all->n_members; i++) {
        const Fly__V1__Member *m = all->members[i];
        count +=
            lives(m) && m->database_guard == FLY__V1__DATABASE_GUARD__DATABASE_GUARD_PERMISSION;
        if (lives(m) && m->database_guard == FLY__V1__DATABASE_GUARD__DATABASE_GUARD_FENCE) {
            doctor_pass(
                d, "kernels",
                doctor_text(d,
                            "%s has no permission events, so mounts stop a second database server",
                            m->name));
        }
    }
    if (count > 0) {
        doctor_pass(
            d, "kernels",
            doctor_text(d, "hosts whose kernel stops a second database server at its start: %zu",
                        count));
    }
}

static void look_at_clocks(struct doctor *d, const Fly__V1__MembersReply *all)
{
    const size_t before = d->count;
    char fix[DOCTOR_TEXT_SIZE];

    for (size_t i = 0; i < all->n_members; i++) {
        const Fly__V1__Member *m = all->members[i];
        if (lives(m) && m->clock_known &&
            (m->clock_ahead_ms > CLOCK_MS || m->clock_ahead_ms < -CLOCK_MS)) {
            (void)snprintf(fix, sizeof fix, "on %s: sudo timedatectl set-ntp true", m->name);
            doctor_put(
                d, FINDING_CLOCK_WRONG, m->name,
                doctor_text(
                    d, "the clock of %s is %.1f s %s the other nodes", m->name,
                    (double)(m->clock_ahead_ms < 0 ? -m->clock_ahead_ms : m->clock_ahead_ms) / 1000,
                    m->clock_ahead_ms < 0 ? "behind" : "ahead of"),
                fix);
        }
        if (lives(m) && m->clock_jump != NULL) {
            doctor_report_clock_jump(d, m, fly_clock_wall_ms());
        }
    }
    if (d->count == before) {
        doctor_pass(d, "clocks", "all clocks are in sync");
    }
}

static void look_at_certificates(struct doctor *d, const Fly__V1__MembersReply *all, int64_t now_ms)
{
    size_t before = d->wrong;
    int64_t first_ms = INT64_MAX;
    char fix[DOCTOR_TEXT_SIZE];

    for (size_t i = 0; i < all->n_members; i++) {
        const Fly__V1__Member *m = all->members[i];
        int64_t until_ms = m->credential_expires_at_ms;
        if (!lives(m) || until_ms == 0) {
            continue;
        }
        first_ms = until_ms < first_ms ? until_ms : first_ms;
        if (until_ms - now_ms < 30 * DAY_MS) { /* half a year ago it should have got another one */
            (void)snprintf(
                fix, sizeof fix,
                "start a key holder that has the CA keys (see flyrpc cluster keys), and check "
                "that %s can reach it",
                m->name);
            doctor_put(d, FINDING_NODE_CERTIFICATE_EXPIRING, m->name,
                       doctor_text(d,
                                   "the certificate of %s expires in %lld days and was not renewed",
                                   m->name, (long long)((until_ms - now_ms) / DAY_MS)),
                       fix);
            doctor_alert(d, "certificate:node/%s", m->name);
        }
    }
    if (first_ms == INT64_MAX) {
        doctor_pass(d, "certificates", "no reachable node has a certificate that expires");
    } else if (d->wrong == before) {
        doctor_pass(d, "certificates",
                    doctor_text(d, "the next expiry is in %lld days; renewal is automatic",
                                (long long)((first_ms - now_ms) / DAY_MS)));
    }
}

/* Only a login receives the renewed certificate, and the cluster cannot see the other copies. */
static void look_at_ca_copies(struct doctor *d, int64_t expires_ms, int64_t now_ms)
{
    char date[FLY_TIME_TEXT_SIZE];

    if (expires_ms == 0 || expires_ms - now_ms > CA_WARNING_DAYS * DAY_MS) {
        return;
    }
    fly_time_format(expires_ms, date);
    doctor_put(
        d, FINDING_CA_EXPIRING, NULL,
        doctor_text(d,
                    "an earlier certificate of the cluster's CA expires on %.10s: replace its "
                    "copies in browsers and CI systems with a node's present tls-ca.pem",
                    date),
        NULL);
    doctor_alert(d, "certificate:ca");
}

static void report_too_old(struct doctor *d, const Fly__V1__MembersReply *all,
                           const Fly__V1__Member *m)
{
    const struct old_refusal refusal = old_member_refusal(m->name, software_parse(m->version_text),
                                                          software_parse(all->cluster_version));

    doctor_put(d, FINDING_NODE_TOO_OLD, m->name, doctor_text(d, "%s", refusal.text),
               OLD_MEMBER_STEPS);
    /* The others refuse its links, but it still answers the clients of its own release. */
    doctor_put(d, FINDING_LIMIT_NOT_ENFORCED, m->name,
               doctor_text(
                   d, "%s may still serve clients, but learns of no revoked token, quota or policy",
                   m->name),
               "stop that node until it is upgraded");
}

void doctor_check_versions(struct doctor *d, const Fly__V1__MembersReply *all)
{
    size_t before = d->wrong;
    const char *newest = FLY_VERSION;
    const char *holder = "this flyrpc is";
    char fix[DOCTOR_TEXT_SIZE];

    for (size_t i = 0; i < all->n_members; i++) {
        const char *its = all->members[i]->version_text;
        if (lives(all->members[i]) && strverscmp(its, newest) >= 0) {
            newest = its;
            holder = "the newest node runs";
        }
    }
    for (size_t i = 0; i < all->n_members; i++) {
        const Fly__V1__Member *m = all->members[i];
        if (lives(m) && (m->too_old || old_member_is(m->version_text, 0))) {
            report_too_old(d, all, m);
        } else if (lives(m) && strcmp(m->version_text, newest) != 0) {
            (void)snprintf(fix, sizeof fix, "flyrpc machines upgrade, or on %s: ./deploy/install",
                           m->name);
            doctor_put(
                d, FINDING_NODE_OUTDATED, m->name,
                doctor_text(d, "%s runs %s, but %s %s", m->name, m->version_text, holder, newest),
                fix);
        }
    }
    if (strcmp(newest, FLY_VERSION) != 0) {
        doctor_put(d, FINDING_CLIENT_OUTDATED, NULL,
                   doctor_text(d, "this flyrpc is %s, but nodes run %s", FLY_VERSION, newest),
                   "download the client from the dashboard, or on this machine: ./deploy/install");
    }
    if (d->wrong == before && all->version_awaits[0] != '\0') {
        (void)snprintf(fix, sizeof fix, "upgrade and start that node, or flyrpc machines remove %s",
                       all->version_awaits);
        doctor_put(d, FINDING_VERSION_HELD_BACK, all->version_awaits,
                   doctor_text(d, "the cluster keeps its version %s while %s is off",
                               all->cluster_version, all->version_awaits),
                   fix);
    } else if (d->wrong == before) {
        doctor_pass(d, "versions", doctor_text(d, "all nodes run %s", newest));
    }
}

void doctor_check_nodes(struct doctor *d, const Fly__V1__MembersReply *all, int64_t now_ms)
{
    look_at_quorum(d, all);
    doctor_check_store(d);
    look_at_life(d, all);
    if (all->successor_obstacle[0] != '\0') {
        doctor_put(d, FINDING_SUCCESSOR_WAITS, NULL, all->successor_obstacle, all->successor_hint);
    }
    look_at_ports(d, all);
    doctor_check_gossip(d, all);
    look_at_sandboxes(d, all);
    look_at_database_guards(d, all);
    look_at_clocks(d, all);
    look_at_certificates(d, all, now_ms);
    look_at_ca_copies(d, all->earlier_ca_expires_at_ms, now_ms);
}
