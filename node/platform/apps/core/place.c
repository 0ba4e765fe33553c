#include "node/platform/apps/core/place.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "node/platform/apps/core/machine.h"
#include "node/platform/apps/core/unit.h"
#include "proto/base/text.h"
#include "proto/base/time.h"
#include "proto/model/host/host_advice.h"
#include "proto/model/region_list.h"
#include "proto/model/word_list.h"

bool app_refuse(struct app_refusal *out, enum fly_status status, Fly__V1__Reason reason,
                const char *hint, const char *format, ...)
{
    char text[2 * APP_TEXT_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    *out = (struct app_refusal){.status = status, .reason = reason, .hint = hint};
    out->retryable =
        status == FLY_UNAVAILABLE || status == FLY_ABORTED || status == FLY_RESOURCE_EXHAUSTED;
    fly_text_copy(text, out->text, sizeof out->text, FLY_TEXT_LINE);
    return false;
}

uint32_t place_region_rank(const char *list, const char *region)
{
    char word[WORD_LIST_WORD_SIZE];

    if (list[0] == '\0') {
        return 0;
    }
    for (uint32_t rank = 0; word_list_next(&list, word); rank++) {
        if (region_is_any(word) || strcasecmp(word, region) == 0) {
            return rank;
        }
    }
    return PLACE_NO_REGION;
}

struct room {
    int64_t millicores;
    int64_t memory_bytes;
};

/* The host's free capacity once it runs exactly the app's slots. */
static struct room room_of(const Fly__V1__App *app, const struct app_view *v,
                           const struct app_host *host)
{
    struct room room = {host->up->millicores_free, (int64_t)host->up->memory_free_bytes};

    for (size_t i = 0; i < v->replica_count; i++) {
        if (v->replicas[i]->slice == host->slice) {
            room.millicores += RESERVED_PB(v->replicas[i]->vm).millicores;
            room.memory_bytes += (int64_t)RESERVED_PB(v->replicas[i]->vm).memory_bytes;
        }
    }
    for (size_t i = 0; i < app->n_slots; i++) {
        const Fly__V1__AppSlot *slot = app->slots[i];
        const Fly__V1__AppProcess *p =
            slot->slice == host->slice && app_slot_in(slot, SLOTS_RUNNING)
                ? app_process_of(app, slot->release, slot->digest)
                : NULL;
        if (p != NULL) {
            room.millicores -= RESERVED_PB(p).millicores;
            room.memory_bytes -= (int64_t)RESERVED_PB(p).memory_bytes;
        }
    }
    return room;
}

/* NULL: no host has reported that the process needs a runtime. */
static const Fly__V1__AppRuntimes *runtimes_of(const struct app_view *v,
                                               const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < v->report_count; i++) {
        for (size_t k = 0; k < v->reports[i]->n_runtimes; k++) {
            if (strcmp(v->reports[i]->runtimes[k]->digest, p->digest) == 0) {
                return v->reports[i]->runtimes[k];
            }
        }
    }
    return NULL;
}

const char *place_missing_runtime(const struct app_view *v, const Fly__V1__AppProcess *p,
                                  const struct app_host *host)
{
    const Fly__V1__AppRuntimes *needed = runtimes_of(v, p);

    for (size_t i = 0; needed != NULL && i < needed->n_programs; i++) {
        if (app_names_include(host->up->missing_runtimes, host->up->n_missing_runtimes,
                              needed->programs[i])) {
            return needed->programs[i];
        }
    }
    return NULL;
}

/* The later an obstacle, the nearer the host is to taking the replica. */
enum obstacle {
    OBSTACLE_OTHER_HOST, /* the volumes or the machine are elsewhere, or the region is excluded */
    OBSTACLE_ARCH,
    OBSTACLE_RUNTIME,
    OBSTACLE_ACCESS,
    OBSTACLE_SIZE,
    OBSTACLE_UNREACHABLE,
    OBSTACLE_CORDON,
    OBSTACLE_FULL,
    OBSTACLE_REFUSED,
    OBSTACLE_NONE,
};

static enum obstacle obstacle_of(const Fly__V1__App *app, const struct app_view *v,
                                 const Fly__V1__AppProcess *p, const struct app_host *host)
{
    const Fly__V1__AppHostReport *up = host->up;

    if (p->slice != 0 ? p->slice != host->slice : host->forgotten) {
        return OBSTACLE_OTHER_HOST;
    }
    const bool follows_volumes = p->slice != 0 && app_release_of(app, p) == app->current;
    if (!follows_volumes && !machine_allows(p, host) && (up != NULL || p->slice == 0)) {
        return OBSTACLE_OTHER_HOST;
    }
    if (up == NULL) {
        return p->slice != 0 || p->machine[0] != '\0' || host->away_ms < APP_HEAL_MS
                   ? OBSTACLE_UNREACHABLE
                   : OBSTACLE_OTHER_HOST;
    }
    if (place_region_rank(app_release_of(app, p)->region, up->region) == PLACE_NO_REGION) {
        return OBSTACLE_OTHER_HOST;
    }
    if (p->arch[0] != '\0' && strcmp(p->arch, up->arch) != 0) {
        return OBSTACLE_ARCH;
    }
    if (place_missing_runtime(v, p, host) != NULL) {
        return OBSTACLE_RUNTIME;
    }
    if (app_is_refused_by(p, host->slice)) {
        return OBSTACLE_ACCESS;
    }
    if (up->cordoned || up->evacuating) {
        return OBSTACLE_CORDON;
    }
    const struct reservation needs = RESERVED_PB(p);
    if ((uint64_t)up->cores * MILLICORES < needs.millicores ||
        up->memory_bytes < needs.memory_bytes) {
        return OBSTACLE_SIZE;
    }
    const struct room room = room_of(app, v, host);
    if ((needs.millicores > 0 && room.millicores < needs.millicores) ||
        room.memory_bytes < (int64_t)needs.memory_bytes) {
        return OBSTACLE_FULL;
    }
    return host_refusal(host, p) != NULL ? OBSTACLE_REFUSED : OBSTACLE_NONE;
}

bool place_fits(const Fly__V1__App *app, const struct app_view *v, const Fly__V1__AppProcess *p,
                const struct app_host *host)
{
    return obstacle_of(app, v, p, host) == OBSTACLE_NONE;
}

bool place_suits(const Fly__V1__App *app, const struct app_view *v, const Fly__V1__AppProcess *p,
                 const struct app_host *host)
{
    return obstacle_of(app, v, p, host) >= OBSTACLE_FULL;
}

/* A replica that shares the CPU goes where the most memory is free. */
static int64_t spare_for(const Fly__V1__AppProcess *p, struct room room)
{
    return reservation_shares_cpu(RESERVATION_OF(p)) ? room.memory_bytes : room.millicores;
}

/* Whether volumes are about to move or fail over to the host. */
static bool awaits_volumes(const Fly__V1__App *app, const struct app_view *v, uint32_t slice)
{
    for (size_t i = 0; i < app->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = app->standbys[i];
        const Fly__V1__AppHostReport *primary = view_host(v, entry->primary)->up;
        if (entry->standby == slice &&
            (entry->move != 0 || primary == NULL || primary->evacuating || primary->cordoned)) {
            return true;
        }
    }
    return false;
}

/* The services of a project stay together, where their connections need no node. They leave room
 * for those that must run on the host and have no slots yet. Lower is better. */
static int64_t distance(const Fly__V1__App *app, const struct app_view *v,
                        const Fly__V1__AppProcess *p, const struct app_host *host)
{
    const Fly__V1__AppRelease *release = app_target(app);
    struct room room = room_of(app, v, host);
    bool has_volume = awaits_volumes(app, v, host->slice);

    for (size_t i = 0; i < release->n_processes; i++) {
        const Fly__V1__AppProcess *other = release->processes[i];
        if (other->slice == host->slice && app_slots(app, other, 0, SLOTS_ACTIVE) == 0) {
            room.millicores -= (int64_t)other->count * RESERVED_PB(other).millicores;
            room.memory_bytes -= (int64_t)(other->count * RESERVED_PB(other).memory_bytes);
        }
        has_volume = has_volume || other->slice == host->slice;
    }
    if (room.millicores < RESERVED_PB(p).millicores ||
        room.memory_bytes < (int64_t)RESERVED_PB(p).memory_bytes) {
        return 3;
    }
    return has_volume ? 0 : app_slots(app, NULL, host->slice, SLOTS_RUNNING) > 0 ? 1 : 2;
}

bool place_has_volumes(const Fly__V1__App *app, uint32_t slice)
{
    const Fly__V1__AppRelease *release = app_target(app);

    for (size_t i = 0; i < release->n_processes; i++) {
        if (release->processes[i]->n_volumes > 0 && release->processes[i]->slice == slice) {
            return true;
        }
    }
    for (size_t i = 0; i < app->n_standbys; i++) {
        if (app->standbys[i]->standby != 0 && app->standbys[i]->primary == slice) {
            return true;
        }
    }
    return false;
}

enum { CRITERIA = 7 };

/* Lower values are better, and earlier criteria count more. */
static void score(const Fly__V1__App *app, const struct app_view *v, const Fly__V1__AppProcess *p,
                  const struct app_host *host, uint32_t unit_slice, int64_t out[static CRITERIA])
{
    out[0] = app_slots(app, p, host->slice, SLOTS_RUNNING);
    out[1] = place_region_rank(app_release_of(app, p)->region, host->up->region);
    out[2] = p->service != NULL ? distance(app, v, p, host)
                                : p->n_volumes > 0 && !place_has_volumes(app, host->slice);
    out[3] = host->slice != unit_slice;
    out[4] = !app_is_keeper(app, host->slice);
    out[5] = -spare_for(p, room_of(app, v, host));
    out[6] = host->slice;
}

uint32_t place_choose(const Fly__V1__App *app, const struct app_view *v,
                      const Fly__V1__AppProcess *p, uint32_t except)
{
    const uint32_t unit_slice = unit_host(app, v);
    int64_t best[CRITERIA] = {0};
    uint32_t chosen = 0;

    for (size_t i = 0; i < v->host_count; i++) {
        const struct app_host *host = &v->hosts[i];
        int64_t mine[CRITERIA];
        size_t at = 0;
        if (host->slice == except || !place_fits(app, v, p, host)) {
            continue;
        }
        score(app, v, p, host, unit_slice, mine);
        while (at < CRITERIA - 1 && mine[at] == best[at]) {
            at++;
        }
        if (chosen == 0 || mine[at] < best[at]) {
            memcpy(best, mine, sizeof best);
            chosen = host->slice;
        }
    }
    return chosen;
}

/* Names the cores only if the process reserves some. */
static void format_room(const Fly__V1__AppProcess *p, struct room room,
                        char out[static RESERVATION_TEXT_SIZE])
{
    const bool shares = reservation_shares_cpu(RESERVATION_OF(p));
    const struct reservation left = {shares || room.millicores < 0 ? 0 : (uint32_t)room.millicores,
                                     room.memory_bytes > 0 ? (uint64_t)room.memory_bytes : 0};
    char text[RESERVATION_TEXT_SIZE];

    (void)snprintf(out, RESERVATION_TEXT_SIZE, "%s%.80s",
                   !shares && left.millicores == 0 ? "0 cores and " : "",
                   reservation_format(left, text));
}

static bool explain_capacity(const Fly__V1__App *app, const struct app_view *v,
                             const Fly__V1__AppProcess *p, const struct app_host *host,
                             struct app_refusal *out)
{
    const char *list = app_release_of(app, p)->region;
    const char *region = place_region_rank(list, "") != PLACE_NO_REGION ? "the cluster" : list;
    const bool too_small = obstacle_of(app, v, p, host) == OBSTACLE_SIZE;
    const struct room room = too_small ? (struct room){(int64_t)host->up->cores * MILLICORES,
                                                       (int64_t)host->up->memory_bytes}
                                       : room_of(app, v, host);
    const uint32_t slots = app_slots(app, p, 0, SLOTS_ACTIVE);
    const uint32_t placed = slots < p->count ? slots : 0;
    char fit[128] = "";
    char asked[RESERVATION_TEXT_SIZE];
    char most[RESERVATION_TEXT_SIZE];

    (void)reservation_format(RESERVED_PB(p), asked);
    format_room(p, room, most);
    if (p->slice != 0 && p->service != NULL) {
        return app_refuse(
            out, too_small ? FLY_FAILED_PRECONDITION : FLY_RESOURCE_EXHAUSTED,
            too_small ? FLY__V1__REASON__REASON_TOO_LARGE : FLY__V1__REASON__REASON_REGION_FULL,
            "services that share a volume run on one host: request less, or free capacity there",
            "machine %s has only %s left for %s, not %s", host->name, most, p->name, asked);
    }
    if (p->slice != 0) {
        return app_refuse(
            out, too_small ? FLY_FAILED_PRECONDITION : FLY_RESOURCE_EXHAUSTED,
            too_small ? FLY__V1__REASON__REASON_TOO_LARGE : FLY__V1__REASON__REASON_REGION_FULL,
            "request a smaller replica, or destroy another VM on that machine",
            "machine %s has the app's volume and only %s for it, not %s", host->name, most, asked);
    }
    if (p->machine[0] != '\0') {
        return app_refuse(out, too_small ? FLY_FAILED_PRECONDITION : FLY_RESOURCE_EXHAUSTED,
                          too_small ? FLY__V1__REASON__REASON_TOO_LARGE
                                    : FLY__V1__REASON__REASON_REGION_FULL,
                          "request less, or free capacity on that machine",
                          "%s must run on machine %s, which has only %s left, not %s", p->name,
                          p->machine, most, asked);
    }
    if (too_small) {
        return app_refuse(out, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_TOO_LARGE,
                          "request smaller replicas",
                          "no host in %s is large enough for %s: the largest has %s", region, asked,
                          most);
    }
    if (placed > 0) {
        (void)snprintf(fit, sizeof fit, "only %u of the %u replicas of %s fit: after those, ",
                       placed, p->count, p->name);
    }
    return app_refuse(out, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL,
                      "request fewer or smaller replicas, or add a host",
                      "%sno host in %s has %s free; the most available is %s", fit, region, asked,
                      most);
}

/* The host that is nearest to taking the replica; NULL: no host is a candidate. */
static const struct app_host *nearest(const Fly__V1__App *app, const struct app_view *v,
                                      const Fly__V1__AppProcess *p)
{
    const struct app_host *found = NULL;
    enum obstacle least = OBSTACLE_OTHER_HOST;

    for (size_t i = 0; i < v->host_count; i++) {
        const struct app_host *host = &v->hosts[i];
        const enum obstacle obstacle = obstacle_of(app, v, p, host);
        const bool larger =
            found != NULL && obstacle == least &&
            ((obstacle == OBSTACLE_SIZE && host->up->cores > found->up->cores) ||
             (obstacle == OBSTACLE_FULL &&
              spare_for(p, room_of(app, v, host)) > spare_for(p, room_of(app, v, found))));
        if (obstacle > least || larger) {
            found = host;
            least = obstacle;
        }
    }
    return found;
}

static bool explain_machine(const struct app_view *v, const Fly__V1__AppProcess *p,
                            const char *region, struct app_refusal *out)
{
    const Fly__V1__Reason full = FLY__V1__REASON__REASON_REGION_FULL;
    const struct app_host *host = machine_find(v, p->machine);

    if (host == NULL) {
        return app_refuse(out, FLY_FAILED_PRECONDITION, full,
                          "`flyrpc machines` lists the hosts; change or unset the setting machine",
                          "%s must run on machine %s, which is not an available host", p->name,
                          p->machine);
    }
    if (p->slice != 0 && p->slice != host->slice) {
        return app_refuse(out, FLY_FAILED_PRECONDITION, full,
                          "unset the setting machine, use `flyrpc volume move`, and set it again",
                          "%s must run on machine %s, but the volumes that it needs are on %s",
                          p->name, p->machine, view_host(v, p->slice)->name);
    }
    return app_refuse(out, FLY_FAILED_PRECONDITION, full, "change the region, or the machine",
                      "%s must run on machine %s, which is not in region %s", p->name, p->machine,
                      region);
}

bool place_explain(const Fly__V1__App *app, const struct app_view *v, const Fly__V1__AppProcess *p,
                   struct app_refusal *out)
{
    const Fly__V1__Reason full = FLY__V1__REASON__REASON_REGION_FULL;
    const char *region = app_release_of(app, p)->region;
    const struct app_host *host = nearest(app, v, p);

    switch (host != NULL ? obstacle_of(app, v, p, host) : OBSTACLE_OTHER_HOST) {
    case OBSTACLE_OTHER_HOST:
        if (p->machine[0] != '\0') {
            return explain_machine(v, p, region, out);
        }
        if (p->slice != 0) {
            return app_refuse(out, FLY_FAILED_PRECONDITION, full,
                              "`flyrpc volume list` shows where volumes are",
                              "the app's volume is on machine %s, which is not in region %s",
                              view_host(v, p->slice)->name, region);
        }
        return app_refuse(out, FLY_FAILED_PRECONDITION, full,
                          "`flyrpc machines` lists the hosts; to add one, " HOST_ADVICE,
                          "no machine in region %s runs programs", region[0] ? region : "any");
    case OBSTACLE_ARCH:
        return app_refuse(out, FLY_FAILED_PRECONDITION, full,
                          "`flyrpc machines` shows each host's architecture",
                          "machine %s is %s, not %s", host->name, host->up->arch, p->arch);
    case OBSTACLE_RUNTIME:
        (void)app_refuse(out, FLY_FAILED_PRECONDITION, full,
                         "install it on the hosts, or deploy with --runtime image",
                         "machine %s%s has no %s, which %s needs", host->name,
                         p->slice != 0 ? ", which has the app's volume," : "",
                         place_missing_runtime(v, p, host), p->name);
        out->advice =
            (struct setting_advice){"install it on the hosts, or deploy with", "runtime", "image"};
        return false;
    case OBSTACLE_ACCESS:
        return app_refuse(out, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_HOST_ACCESS, NULL,
                          "machine %s%s does not allow the host access that %s needs", host->name,
                          p->slice != 0 ? ", which has the app's volume," : "", p->name);
    case OBSTACLE_UNREACHABLE:
        return app_refuse(out, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
                          "try again; `flyrpc members` shows why", "host %s%s %s", host->name,
                          p->slice != 0 ? ", which has the app's volume," : "", host_absence(host));
    case OBSTACLE_CORDON:
        return app_refuse(out, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_CORDONED,
                          "`flyrpc machines uncordon` lets a machine take replicas again",
                          "machine %s%s is %s", host->name,
                          p->slice != 0 ? ", which has the app's volume," : "",
                          host->up->cordoned ? "cordoned" : "shutting down");
    case OBSTACLE_REFUSED:
        return app_refuse(out, FLY_FAILED_PRECONDITION, full, NULL, "machine %s %s", host->name,
                          host_refusal(host, p)->cause);
    case OBSTACLE_SIZE:
    case OBSTACLE_FULL:
    case OBSTACLE_NONE:
    default:
        return explain_capacity(app, v, p, host, out);
    }
}

void place_explain_absence(const Fly__V1__App *app, const struct app_view *v,
                           const Fly__V1__AppProcess *p, const struct app_host *host, char *out,
                           size_t size)
{
    struct app_refusal why = {.status = FLY_OK};
    const Fly__V1__AppFailover failover = app_release_of(app, p)->failover;
    const bool stays =
        app_release_of(app, p) == app->current && !app_is_leased(app, p) &&
        (!(p->web || app_fails_over(app)) || failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_OFF);

    if (host->disk_failed) {
        (void)snprintf(out, size, "host %s has a failed disk%s", host->name,
                       p->n_volumes > 0 ? ", which has the volume" : "");
        return;
    }
    if (host->report != NULL) {
        (void)snprintf(out, size,
                       "host %s answers, but cannot manage its replicas: its flyagent may be down, "
                       "or etcd may lack a quorum",
                       host->name);
        return;
    }
    if (app_is_command(app, p)) {
        (void)snprintf(out, size,
                       "host %s is unreachable, and may have run the release command in part",
                       host->name);
        return;
    }
    if (p->machine[0] != '\0' && p->n_volumes == 0) {
        (void)snprintf(out, size, "host %s is unreachable, and is the machine of %s", host->name,
                       p->name);
        return;
    }
    if (!app_is_pinned(p) && !stays && place_choose(app, v, p, host->slice) == 0) {
        (void)place_explain(app, v, p, &why);
    }
    const bool stuck = why.status != FLY_OK && why.status != FLY_UNAVAILABLE;
    (void)snprintf(out, size, "host %s is unreachable%s%s", host->name,
                   p->n_volumes > 0         ? ", and has the volume"
                   : stays || p->host_bound ? ", and its replica is not replaced automatically"
                   : stuck                  ? ", and its replica cannot move: "
                                            : "",
                   stuck ? why.text : "");
}
