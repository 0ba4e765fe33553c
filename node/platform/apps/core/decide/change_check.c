/* change_check - validates a change request before any node is asked. */
#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/decide/change.h"
#include "node/platform/apps/core/services/depends.h"
#include "proto/base/id.h"
#include "proto/model/failover.h"
#include "proto/model/min_uptime_limits.h"
#include "proto/model/ports/subnet.h"
#include "proto/model/service.h"
#include "proto/model/summary/stored.h"
#include "proto/model/workload.h"

enum { TEXT_MAX = 300, MEMORY_MIN = 1000000, CORES_MAX = 1024 };

#define MEMORY_MAX UINT64_C(64000000000000)
#define INVALID(refusal, ...)                                                                      \
    app_refuse(refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, NULL,          \
               __VA_ARGS__)

static bool consists_of(const char *text, const char *letters, size_t max)
{
    return text[0] != '\0' && strlen(text) <= max && text[strspn(text, letters)] == '\0';
}

static bool is_short_line(const char *text)
{
    for (const char *at = text; *at != '\0'; at++) {
        if ((uint8_t)*at < ' ') {
            return false;
        }
    }
    return strlen(text) <= TEXT_MAX;
}

static bool are_short_lines(char *const *texts, size_t count, size_t max)
{
    for (size_t i = 0; i < count; i++) {
        if (!is_short_line(texts[i])) {
            return false;
        }
    }
    return count <= max;
}

static bool check_process(const Fly__V1__ChangeAppRequest *q, const Fly__V1__AppProcess *p,
                          struct app_refusal *refusal)
{
    const Fly__V1__AppRelease *release = q->rollout->release;
    const bool leased = release->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE;

    if (!service_process_name_ok(p->name)) {
        return INVALID(refusal,
                       "invalid process name '%.64s': use up to %d letters, digits, ., - and _",
                       p->name, WORKLOAD_PROCESS_MAX);
    }
    if (p->release != release->number ||
        !consists_of(p->digest, "0123456789abcdef", APP_DIGEST_MAX)) {
        return INVALID(refusal, "process %s needs the release's number and a hexadecimal digest",
                       p->name);
    }
    if (p->cores == 0 || RESERVED_PB(p).memory_bytes < MEMORY_MIN) {
        return INVALID(refusal, "process %s needs at least 1 core and 1 MB of memory", p->name);
    }
    if (p->cores > CORES_MAX || p->memory_bytes > MEMORY_MAX) {
        return app_refuse(refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_TOO_LARGE,
                          "request smaller replicas",
                          "process %s is limited to 1024 cores and 64 TB of memory", p->name);
    }
    if (!reservation_ok(p->cores, p->memory_bytes, RESERVATION_OF(p))) {
        return INVALID(refusal, "the reservation of process %s does not match its size", p->name);
    }
    if (!is_short_line(p->arch) || !is_short_line(p->machine) || !is_short_line(p->probe_host) ||
        !are_short_lines(p->volumes, p->n_volumes, WORKLOAD_VOLUMES_MAX) ||
        !are_short_lines(p->read_only_volumes, p->n_read_only_volumes, WORKLOAD_VOLUMES_MAX) ||
        !are_short_lines(p->links, p->n_links, WORKLOAD_LINKS_MAX) ||
        (p->slice != 0 && !app_is_pinned(p))) {
        return INVALID(refusal, "process %s has an invalid architecture, host, volume or link",
                       p->name);
    }
    if (p->subnet != 0 && (p->subnet != PRIVATE_SUBNET || p->host_network)) {
        return INVALID(refusal,
                       "the subnet of process %s must be 0, or " PRIVATE_SUBNET_TEXT
                       " unless it uses the host's network",
                       p->name);
    }
    if (p->n_volumes > 0 && p->count > 1 && p->service == NULL) {
        return INVALID(refusal,
                       "%s has a volume and is limited to one replica: replicas cannot share a "
                       "volume",
                       q->name);
    }
    const int labels =
        snprintf(NULL, 0, "release=%u-%s", p->release, p->digest) +
        (leased ? snprintf(NULL, 0, "," FAILOVER_LABEL "%u", release->failover_s) : 0);
    return strlen(q->name) + (size_t)labels <= FLY_NAMED_MAX ||
           INVALID(refusal, "the name of this app is limited to %d characters",
                   FLY_NAMED_MAX - labels);
}

static bool check_service(const Fly__V1__ChangeAppRequest *q, const Fly__V1__AppProcess *p,
                          struct app_refusal *refusal)
{
    struct fly_error error;

    if ((p->service == NULL) != (q->rollout->release->processes[0]->service == NULL) ||
        (p->service == NULL && p->host_bound)) {
        return INVALID(refusal, "either all processes of a release are services, or none is");
    }
    if (p->service != NULL && service_check(p->service, &error) != FLY_OK) {
        return app_refuse(refusal, error.status, FLY__V1__REASON__REASON_INVALID_SPEC, NULL, "%s",
                          error.text);
    }
    return p->service == NULL ||
           (strcmp(p->service->process, p->name) == 0 && strcmp(p->service->app, q->name) == 0) ||
           INVALID(refusal, "the service of process %s names another app or process", p->name);
}

static bool check_shared_network(const Fly__V1__AppRelease *release, const Fly__V1__AppProcess *p,
                                 struct app_refusal *refusal)
{
    if (!service_has_shared_network(p->service)) {
        return true;
    }
    const char *name = service_network_owner(p->service);
    const Fly__V1__AppProcess *owner = app_process_named(release, name);
    if (!p->host_bound || owner == NULL || owner->service == NULL ||
        !owner->service->shares_network) {
        return INVALID(refusal,
                       "%s uses the network of %s, which does not share it in this release",
                       p->name, name);
    }
    return owner->count <= 1 ||
           INVALID(refusal, "%s is limited to one replica, because other services use its network",
                   name);
}

static bool check_processes(const Fly__V1__ChangeAppRequest *q, struct app_refusal *refusal)
{
    const Fly__V1__AppRelease *release = q->rollout->release;
    const Fly__V1__AppProcess *command = q->rollout->command;
    uint64_t count = 0;

    for (size_t i = 0; i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        if (!check_process(q, p, refusal) || !check_service(q, p, refusal) ||
            !check_shared_network(release, p, refusal)) {
            return false;
        }
        count += p->count;
        for (size_t k = 0; k < i; k++) {
            const Fly__V1__AppProcess *other = release->processes[k];
            if (strcmp(p->name, other->name) == 0 || strcmp(p->digest, other->digest) == 0) {
                return INVALID(refusal, "processes %s and %s have the same name or digest",
                               other->name, p->name);
            }
            if (p->service == NULL && app_share_a_volume(p, other)) {
                return INVALID(refusal, "processes %s and %s cannot share a volume", other->name,
                               p->name);
            }
        }
        if (command != NULL && strcmp(command->digest, p->digest) == 0) {
            return INVALID(refusal, "the release command has the digest of process %s", p->name);
        }
    }
    if (count > APP_REPLICAS_MAX) {
        return INVALID(refusal, "an app is limited to %d replicas", APP_REPLICAS_MAX);
    }
    return depends_check(release, refusal) &&
           (command == NULL || check_process(q, command, refusal));
}

static bool check_deploy(const Fly__V1__ChangeAppRequest *q, struct app_refusal *refusal)
{
    const Fly__V1__AppRelease *release = q->rollout != NULL ? q->rollout->release : NULL;

    if (release == NULL || release->number == 0 || release->n_processes == 0 ||
        release->n_processes > APP_PROCESSES_MAX) {
        return INVALID(refusal, "a deploy needs a release with a number and 1 to %d processes",
                       APP_PROCESSES_MAX);
    }
    if (q->rollout->n_snapshots > 0 || q->rollout->n_restores > APP_SNAPSHOTS_MAX ||
        (q->rollout->n_restores > 0 && (q->rollout->command != NULL || q->restore != NULL))) {
        return INVALID(refusal,
                       "a deploy restores at most %d snapshots, none of them beside a release "
                       "command or a backup, and only the cluster sets `snapshots`",
                       APP_SNAPSHOTS_MAX);
    }
    if ((unsigned)q->rollout->snapshot_rule >
        FLY__V1__APP_SNAPSHOT_RULE__APP_SNAPSHOT_RULE_WAIVED) {
        return INVALID(refusal, "unknown snapshot rule");
    }
    if (q->rollout->min_uptime_ms != 0 && (q->rollout->min_uptime_ms < MIN_UPTIME_SHORTEST_MS ||
                                           q->rollout->min_uptime_ms > MIN_UPTIME_LONGEST_MS)) {
        return INVALID(refusal, "the minimum uptime must be from %d s to %d s",
                       MIN_UPTIME_SHORTEST_MS / 1000, MIN_UPTIME_LONGEST_MS / 1000);
    }
    if (q->any_revision && !q->dry_run) {
        return INVALID(refusal, "a deploy needs the revision that it is based on");
    }
    if ((unsigned)release->failover > FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE ||
        (release->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE &&
         (release->failover_s < FAILOVER_MIN_S || release->failover_s > FAILOVER_MAX_S))) {
        return INVALID(refusal, "the failover time must be from %d s to %d s", FAILOVER_MIN_S,
                       FAILOVER_MAX_S);
    }
    if (!is_short_line(release->region) || strlen(release->source) > TEXT_MAX ||
        strlen(q->rollout->what) > TEXT_MAX ||
        strlen(q->rollout->rollback_service) >= FLY_NAME_SIZE ||
        release->n_schedules > APP_SCHEDULES_MAX) {
        return INVALID(refusal,
                       "the release's region, source, description or schedules are too long");
    }
    return check_processes(q, refusal);
}

static bool check_users(char *const *users, size_t count, struct app_refusal *refusal)
{
    for (size_t i = 0; i < count; i++) {
        if (!fly_name_ok(users[i])) {
            return INVALID(refusal,
                           "invalid user name '%.64s': use lower-case letters, digits and hyphens",
                           users[i]);
        }
    }
    return true;
}

bool app_change_check(const Fly__V1__ChangeAppRequest *q, struct app_refusal *refusal)
{
    const Fly__V1__AppFollow *follow = q->follow;

    if (!fly_name_ok(q->name) || (q->owner[0] != '\0' && !fly_name_ok(q->owner))) {
        return INVALID(refusal,
                       "invalid app name or owner '%.64s': use lower-case letters, digits and "
                       "hyphens",
                       fly_name_ok(q->name) ? q->owner : q->name);
    }
    if (q->change == FLY__V1__APP_CHANGE__APP_CHANGE_NONE ||
        q->change == FLY__V1__APP_CHANGE__APP_CHANGE_UNMANAGE ||
        protobuf_c_enum_descriptor_get_value(&fly__v1__app_change__descriptor, (int)q->change) ==
            NULL ||
        (q->id == 0 && !q->dry_run)) {
        return INVALID(refusal, "a change needs a known kind and an id other than 0");
    }
    if (follow != NULL &&
        (follow->url[0] == '\0' || !is_short_line(follow->url) || !is_short_line(follow->branch) ||
         !is_short_line(follow->commit) || !is_short_line(follow->waiting_commit) ||
         strlen(follow->failure) > (size_t)4 * TEXT_MAX)) {
        return INVALID(refusal, "the followed URL or branch is empty, or longer than %d bytes",
                       TEXT_MAX);
    }
    if (!summary_stored_valid(q->summary) ||
        !summary_stored_valid(q->rollout != NULL ? q->rollout->summary : NULL) ||
        (q->change == FLY__V1__APP_CHANGE__APP_CHANGE_SUMMARY && q->summary == NULL)) {
        return INVALID(refusal, "the summary is missing, or exceeds %d entries or %d bytes",
                       SUMMARY_STORED_MAX, SUMMARY_STORED_BYTES);
    }
    if (q->change == FLY__V1__APP_CHANGE__APP_CHANGE_REPORT_FAILURE && q->failure[0] == '\0') {
        return INVALID(refusal, "the report of a failure needs its cause");
    }
    return check_users(q->add, q->n_add, refusal) && check_users(q->remove, q->n_remove, refusal) &&
           (q->change != FLY__V1__APP_CHANGE__APP_CHANGE_DEPLOY || check_deploy(q, refusal));
}
