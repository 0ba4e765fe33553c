/*
 * flyrpc doctor - what is wrong with the cluster as it is seen from here, each with the line that
 * mends it.
 */
#include "client/command/doctor/doctor.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/apps/app_audience.h"
#include "client/apps/app_findings.h"
#include "client/apps/app_list.h"
#include "client/cli/cluster_runtimes.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/machine_list.h"
#include "client/cli/print.h"
#include "client/command/doctor/backup_findings.h"
#include "client/command/doctor/doctor_addresses.h"
#include "client/command/doctor/doctor_disks.h"
#include "client/command/doctor/doctor_inventory.h"
#include "client/command/doctor/doctor_keepers.h"
#include "client/command/doctor/doctor_machines_file.h"
#include "client/command/doctor/doctor_network.h"
#include "client/command/doctor/doctor_nodes.h"
#include "client/command/doctor/doctor_notify.h"
#include "client/command/doctor/doctor_quotas.h"
#include "client/command/doctor/doctor_slices.h"
#include "client/command/doctor/doctor_standby.h"
#include "client/command/doctor/doctor_tending.h"
#include "client/command/doctor/doctor_trash.h"
#include "client/command/doctor/domain_findings.h"
#include "client/command/doctor/key_findings.h"
#include "client/command/doctor/token_findings.h"
#include "fly/v1/admin.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/model/check_worker.h"
#include "proto/model/host/host_advice.h"

/* A worker's findings must fit into one reply. Its alerts are complete. */
enum { WORKER_FINDINGS_MAX = 300 };

static void report_missing_runtime(struct doctor *d, const char *machine, const char *obstacle)
{
    char fix[DOCTOR_TEXT_SIZE];

    if (obstacle[0] != '\0') {
        (void)snprintf(fix, sizeof fix, "on %s: %s; then restart the node", machine, obstacle);
    } else {
        (void)snprintf(fix, sizeof fix,
                       "on %s: fix what `sudo flynode probe` or the node's log reports, then sudo "
                       "systemctl restart flyagent flynode",
                       machine);
    }
    doctor_put(d, FINDING_RUNTIME_MISSING, machine,
               doctor_text(d, "%s accepts VMs but cannot run programs", machine), fix);
}

/* Whether all machines come from machines files, so that nobody has asked for a host. */
static bool only_allocates(const struct machine_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        const Fly__V1__Machine *m = list->machines[i];
        if (m->host != NULL || m->programs || strcmp(m->state, "unreachable") == 0) {
            return false;
        }
    }
    return list->count > 0;
}

static void look_at_runtimes(struct doctor *d, const Fly__V1__MembersReply *all)
{
    struct machine_list list = {.count = 0};
    size_t before = d->wrong;
    size_t hosts = 0;

    if (machine_list_fetch(d->command, "", "", 0, &list) == EXIT_DONE) {
        for (size_t i = 0; i < list.count; i++) {
            const Fly__V1__Machine *m = list.machines[i];
            const char *obstacle = cluster_runtime_obstacle(all, m->slice);
            const bool runs = m->programs && obstacle[0] == '\0';
            hosts += runs && strcmp(m->state, "unreachable") != 0 ? 1 : 0;
            if (m->host != NULL && !runs && strcmp(m->state, "unreachable") != 0) {
                report_missing_runtime(d, m->name, obstacle);
            }
        }
    } else {
        doctor_unknown(d, "disk:host/");
        doctor_unknown(d, "tending:");
    }
    const Fly__V1__Member *peer = cluster_without_runtime(all);
    if (only_allocates(&list)) {
        doctor_pass(d, "runtimes",
                    doctor_text(d, "this cluster only allocates machines; apps need a host: %s",
                                peer != NULL ? peer->runtime_obstacle : HOST_ADVICE));
    } else if (d->wrong == before && hosts == 0) {
        doctor_add(d,
                   &(struct finding){
                       .code = FINDING_NO_HOST,
                       .summary = doctor_text(
                           d, "no reachable machine runs programs, so apps cannot be deployed%s%s",
                           peer != NULL ? ": " : "", peer != NULL ? peer->runtime_obstacle : ""),
                       .hint = peer != NULL ? NULL : ": to make a node a host, " HOST_ADVICE});
    } else if (d->wrong == before) {
        doctor_pass(d, "runtimes", doctor_text(d, "machines that run programs: %zu", hosts));
    }
    doctor_omit_failed_hosts(all, &list);
    doctor_check_disk_space(d, all, &list);
    doctor_check_networks(d, &list);
    doctor_check_copies(d, &list);
    doctor_check_rows(d);
    doctor_check_tending(d, &list);
    doctor_check_quotas(d, &list);
    doctor_check_slices(d, &list);
    machine_list_fini(&list);
}

struct app_check {
    struct doctor *d;
    const Fly__V1__App *app;
};

static void put_app_finding(void *user, const struct finding *finding,
                            const Fly__V1__AppProblem *judged)
{
    const struct app_check *check = user;

    doctor_add(check->d, finding);
    if (judged == NULL || !judged->alerts) {
        return;
    }
    const char *prefix = judged->kind == FLY__V1__APP_PROBLEM_KIND__APP_PROBLEM_DISK ? "disk:app/"
                         : judged->kind == FLY__V1__APP_PROBLEM_KIND__APP_PROBLEM_MEMORY ? "memory:"
                         : judged->kind == FLY__V1__APP_PROBLEM_KIND__APP_PROBLEM_SCHEDULE
                             ? "schedule:"
                             : "app:";
    doctor_alert(check->d, "%s%s/%s", prefix, check->app->owner, check->app->name);
    if (judged->overdue) {
        doctor_mark_overdue(check->d);
    }
}

static void put_branch_finding(void *user, const struct finding *finding,
                               const Fly__V1__AppProblem *judged)
{
    const struct app_check *check = user;

    (void)judged;
    doctor_add(check->d, finding);
    doctor_alert(check->d, "branch:%s/%s", check->app->owner, check->app->name);
}

static void look_at_app(struct doctor *d, const Fly__V1__MembersReply *all,
                        const Fly__V1__AppStatus *status)
{
    const Fly__V1__App *app = status->app;
    struct app_check check = {d, app};

    if (app_has_outage(status)) { /* an app that is starting or being deployed has not recovered */
        doctor_unknown(d, "app:%s/%s", app->owner, app->name);
    }
    if (status->healthy < status->desired) {
        doctor_unknown(d, "disk:app/%s/%s", app->owner, app->name);
        doctor_unknown(d, "memory:%s/%s", app->owner, app->name);
    }
    if (status->health == NULL || !status->health->knows_schedules) {
        doctor_unknown(d, "schedule:%s/%s", app->owner, app->name);
    }
    app_findings(status, all, put_app_finding, &check);
    app_branch_findings(app, put_branch_finding, &check);
}

static void leave_apps_unknown(struct doctor *d)
{
    doctor_unknown(d, "app:");
    doctor_unknown(d, "behind:");
    doctor_unknown(d, "branch:");
    doctor_unknown(d, "disk:app/");
    doctor_unknown(d, "memory:");
    doctor_unknown(d, "schedule:");
}

static void look_at_audience(struct doctor *d, const Fly__V1__AppStatus *status)
{
    if (app_is_exposed(status)) {
        doctor_add(
            d,
            &(struct finding){
                .code = FINDING_APP_EXPOSED,
                .subject = status->app->name,
                .summary = doctor_text(
                    d, "the automatic ports of %.63s accept everyone at the public address %.63s",
                    status->app->name, status->address->public_address),
                .hint = "; to limit them: flyrpc audience lan"});
    }
}

static bool has_app(const struct app_list *list, const char *name)
{
    for (size_t i = 0; i < list->count; i++) {
        if (strcmp(list->apps[i]->app->name, name) == 0 && app_has_release(list->apps[i]->app)) {
            return true;
        }
    }
    return false;
}

static void look_at_link_owners(struct doctor *d, const struct app_list *list,
                                const Fly__V1__AppStatus *status)
{
    for (size_t i = 0; status->address != NULL && i < status->address->n_neighbors; i++) {
        const Fly__V1__AppNeighbor *n = status->address->neighbors[i];
        if (n->is_target && !n->outbound && has_app(list, n->name)) {
            char hint[DOCTOR_TEXT_SIZE];
            (void)snprintf(hint, sizeof hint, ": see 'flyrpc apps show %.63s'", status->app->name);
            doctor_add(
                d, &(struct finding){
                       .code = FINDING_LINK_REFUSED,
                       .subject = status->app->name,
                       .summary = doctor_text(
                           d, "%.63s links to %.63s's %.63s, which does not exist or lacks --open",
                           status->app->name, n->owner, n->name),
                       .hint = hint});
        }
    }
}

/* All processes of an app have the same links. */
static void look_at_links(struct doctor *d, const struct app_list *list, const Fly__V1__App *app)
{
    const Fly__V1__AppProcess *p =
        app->current != NULL && app->current->n_processes > 0 ? app->current->processes[0] : NULL;

    for (size_t i = 0; p != NULL && i < p->n_links; i++) {
        char *name = p->links[i];
        if (!has_app(list, name) && app_link_is_dangling(d->command, name, NULL)) {
            char hint[DOCTOR_TEXT_SIZE];
            (void)snprintf(hint, sizeof hint,
                           ": restore it from the trash, or deploy with --unlink %.63s", name);
            doctor_add(d, &(struct finding){
                              .code = FINDING_LINK_DANGLING,
                              .subject = app->name,
                              .summary = doctor_text(
                                  d, "%.63s links to %.63s, which does not exist", app->name, name),
                              .hint = hint});
        }
    }
}

static void look_at_apps(struct doctor *d, const Fly__V1__MembersReply *all)
{
    struct app_list list = {0};
    struct failure failure = {0};
    const size_t before = d->wrong;

    if (app_list_all(d->command, &list, &failure) != FLY_OK) {
        doctor_put_incomplete(d, "apps",
                              doctor_text(d, "cannot list the apps: %s", failure.message),
                              "fix any unreachable nodes, then run flyrpc apps");
    }
    if (d->wrong > before || list.missing[0] != '\0') {
        leave_apps_unknown(d);
        doctor_unknown(d, "standby:");
    }
    if (list.missing[0] != '\0') {
        doctor_put_incomplete(
            d, "apps",
            doctor_text(d, "some apps could not be checked: %s does not answer", list.missing),
            "flyrpc cluster slice list");
    }
    for (size_t i = 0; i < list.count; i++) {
        look_at_app(d, all, list.apps[i]);
        doctor_check_protection(d, list.apps[i]);
        look_at_audience(d, list.apps[i]);
        if (list.missing[0] == '\0' && app_has_release(list.apps[i]->app)) {
            look_at_links(d, &list, list.apps[i]->app);
            look_at_link_owners(d, &list, list.apps[i]);
        }
    }
    if (d->wrong == before) {
        doctor_pass(d, "apps",
                    doctor_text(d, "no app is degraded or has failed: %zu checked", list.count));
    }
    if (!d->is_worker) {
        doctor_check_addresses(d, all, &list);
    }
    failure_fini(&failure);
    app_list_fini(&list);
}

static bool has_failover(const Fly__V1__App *app)
{
    for (size_t i = 0; i < app->n_standbys; i++) {
        if (app->standbys[i]->failover_s != 0 && !app->standbys[i]->suspended) {
            return true;
        }
    }
    return app->current != NULL &&
           app->current->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE;
}

static bool has_live_host(const Fly__V1__AppStatus *status, const Fly__V1__MembersReply *all)
{
    for (size_t i = 0; i < all->n_members; i++) {
        for (size_t k = 0; k < status->n_unreachable; k++) {
            if (all->members[i]->state == FLY__V1__MEMBER_STATE__MEMBER_ALIVE &&
                strcmp(all->members[i]->name, status->unreachable[k]) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* Without a quorum no host reports its replicas. An app is still known to be down if its lease has
 * ended, or if its hosts are down. */
static void look_at_apps_without_quorum(struct doctor *d, const Fly__V1__MembersReply *all)
{
    struct app_list list = {0};
    struct failure failure = {0};
    const char *viewer = "the responding node"; /* it may be the one that is cut off */

    for (size_t i = 0; i < all->n_members; i++) {
        viewer = all->members[i]->self ? all->members[i]->name : viewer;
    }
    (void)app_list_records(d->command, &list, &failure); /* the missing quorum is reported */
    for (size_t i = 0; i < list.count; i++) {
        const Fly__V1__AppStatus *status = list.apps[i];
        const Fly__V1__AppHealth *health = status->health;
        const bool leased = has_failover(status->app);
        if (health == NULL || health->n_problems == 0 || !health->problems[0]->overdue ||
            (!leased && has_live_host(status, all))) {
            continue;
        }
        doctor_put(d, FINDING_APP_HOSTS_LOST, status->app->name,
                   doctor_text(d, "%s is down, as %s sees it: %s", status->app->name, viewer,
                               leased ? "it has failover, and etcd has no quorum"
                                      : "its hosts are unreachable, and etcd has no quorum"),
                   "start the unreachable nodes, or repair the network between the nodes");
        doctor_alert(d, "app:%s/%s", status->app->owner, status->app->name);
        doctor_mark_overdue(d);
    }
    failure_fini(&failure);
    app_list_fini(&list);
}

static void look_at_all(struct doctor *d, const Fly__V1__MembersReply *all)
{
    const int64_t now_ms = session_wall_ms(&d->command->session);

    doctor_check_failed_disks(d, all);
    doctor_check_nodes(d, all, now_ms);
    doctor_check_keys(d);
    doctor_check_versions(d, all);
    if (doctor_lacks_quorum(all)) { /* without it, no host reports its runtime or its replicas */
        look_at_apps_without_quorum(d, all);
        leave_apps_unknown(d);
        doctor_unknown(d, "disk:");
        doctor_unknown(d, "backup:");
        doctor_unknown(d, "tending:");
        doctor_unknown(d, "standby:");
    } else {
        look_at_runtimes(d, all);
        look_at_apps(d, all);
        doctor_check_keepers(d);
        doctor_check_volumes(d, all);
        doctor_check_trash(d, now_ms);
        doctor_check_machines_file(d);
        doctor_check_standbys(d);
        doctor_check_backups(d);
    }
    doctor_check_domains(d);
    doctor_check_notifications(d);
    doctor_check_local_disk(d, all);
    doctor_check_tokens(d, now_ms);
}

static int run(int argc, char **argv, bool as_worker)
{
    const struct command_spec spec = {
        .name = "flyrpc doctor",
        .over_nng = !as_worker,
        .doc = "Checks the cluster for problems and suggests a fix for each.\v"
               "Checks nodes, ports, clocks, certificates, keys, versions, runtimes, the disk "
               "space and network of hosts, apps and their addresses, volumes, backups, domains, "
               "notifications and your "
               "token. On a "
               "node's machine, also checks the disk. Exits 1 if a check fails. Needs a token with "
               "scope read.",
    };
    Fly__V1__MembersRequest request = FLY__V1__MEMBERS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct command command;
    struct doctor d = {.command = &command,
                       .alerts = json_array(),
                       .unknown = json_array(),
                       .is_worker = as_worker};
    int code = EXIT_DONE;

    FLY_CHECK(d.alerts != NULL && d.unknown != NULL);
    command_begin(&command, &spec, argc, argv);
    if (command_call(&command, &rpc_admin_members, &request.base, false, &reply, &code) == FLY_OK) {
        if (!as_worker) {
            doctor_show_transport(&d);
        }
        look_at_all(&d, (const Fly__V1__MembersReply *)reply.message);
        if (as_worker) {
            command_put_json(json_pack("{s:o,s:O,s:O}", "findings",
                                       doctor_json(&d, WORKER_FINDINGS_MAX), "alerts", d.alerts,
                                       "unknown", d.unknown));
        } else if (command.json) {
            command_put_json_lines(doctor_json(&d, SIZE_MAX));
        } else {
            doctor_print(&d);
        }
        code = d.wrong > 0 ? EXIT_ERROR : EXIT_DONE;
    }
    rpc_reply_fini(&reply);
    doctor_fini(&d);
    return command_end(&command, code);
}

COMMAND_MAIN(command_doctor)
{
    return run(argc, argv, false);
}

int doctor_worker_main(void)
{
    char name[] = "doctor";
    char json[] = "--json";
    char *argv[] = {name, json, NULL};

    (void)alarm(CHECK_WORKER_LIFE_S);
    return run(2, argv, true);
}
