/*
 * front_figures - what a node says of itself to Prometheus (status_page.h), once a second.
 *
 * Names begin with flynode_. Only those of apps and devices have labels that users choose.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "node/auth/auth.h"
#include "node/auth/core/token_book.h"
#include "node/events/watch.h"
#include "node/placement/launch.h"
#include "node/server/handler.h"
#include "node/statedir/renewal.h"
#include "node/telemetry/feature_state.h"
#include "node/telemetry/figure.h"
#include "node/telemetry/lab_figures.h"
#include "node/telemetry/monitor.h"
#include "node/telemetry/status_page.h"
#include "proto/base/check.h"

enum { EVERY_MS = 1000 };

static void put_members(FILE *t, const struct directory *d)
{
    static const struct {
        enum gossip_state state;
        const char *word;
    } states[] = {{GOSSIP_ALIVE, "alive"},
                  {GOSSIP_SUSPECT, "suspect"},
                  {GOSSIP_DEAD, "dead"},
                  {GOSSIP_LEFT, "left"}};

    figure_name(t, "flynode_members", "gauge", "Cluster nodes known to this node, by state.");
    for (size_t i = 0; i < FLY_ARRAY_COUNT(states); i++) {
        uint32_t count = 0;
        for (uint32_t j = 0; j < d->member_count; j++) {
            count += d->members[j].state == states[i].state ? 1 : 0;
        }
        (void)fprintf(t, "flynode_members{state=\"%s\"} %u\n", states[i].word, count);
    }
}

/* Of the slice that is led here. */
static void put_slice(FILE *t, const struct slice_state *s)
{
    const struct slice_totals *sum = slice_totals(s);
    uint64_t cores[2] = {0};
    uint64_t memory[2] = {0};
    uint32_t cordoned = 0;

    for (uint32_t slot = 0; slot < slice_machine_slots(s); slot++) {
        const struct slice_machine *m = slice_machine_at(s, slot);
        cordoned += m->name[0] != '\0' && m->cordoned ? 1 : 0;
        cores[0] += m->cores - m->cores_used;
        cores[1] += m->cores_used;
        memory[0] += m->memory_bytes - m->memory_used_bytes;
        memory[1] += m->memory_used_bytes;
    }
    figure_one(t, "flynode_vms", "gauge", "VMs on this node's machines, excluding destroyed VMs.",
               sum->vms_started);
    figure_name(t, "flynode_machines", "gauge", "Machines owned by this node.");
    (void)fprintf(t,
                  "flynode_machines{cordoned=\"no\"} %u\nflynode_machines{cordoned=\"yes\"} %u\n",
                  sum->machines - cordoned, cordoned);
    figure_name(t, "flynode_cores", "gauge", "CPU cores of this node's machines.");
    (void)fprintf(
        t, "flynode_cores{use=\"free\"} %" PRIu64 "\nflynode_cores{use=\"vms\"} %" PRIu64 "\n",
        cores[0], cores[1]);
    figure_name(t, "flynode_memory_bytes", "gauge", "Memory of this node's machines, in bytes.");
    (void)fprintf(t,
                  "flynode_memory_bytes{use=\"free\"} %" PRIu64
                  "\nflynode_memory_bytes{use=\"vms\"} %" PRIu64 "\n",
                  memory[0], memory[1]);
    figure_one(t, "flynode_log_memory_bytes", "gauge",
               "Memory used by the slice's VM and key records, in bytes.",
               (double)slice_memory_used(s));
    figure_one(t, "flynode_log_memory_max_bytes", "gauge",
               "Memory limit for VM and key records (--slice-memory), in bytes.",
               (double)sum->memory_max);
}

/* Tokens at the door, by what became of them. */
static void put_door(FILE *t, const struct gate_stats *stats)
{
    const struct {
        const char *result;
        uint64_t count;
    } rows[] = {{"known", stats->good_hits},         {"checked", stats->verified},
                {"junk_again", stats->bad_hits},     {"missing", stats->refused_missing},
                {"invalid", stats->refused_invalid}, {"expired", stats->refused_expired},
                {"rate", stats->refused_rate},       {"scope", stats->refused_scope},
                {"revoked", stats->refused_revoked}};

    figure_name(t, "flynode_tokens_total", "counter", "Tokens presented to this node, by result.");
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        (void)fprintf(t, "flynode_tokens_total{result=\"%s\"} %" PRIu64 "\n", rows[i].result,
                      rows[i].count);
    }
}

static void put_self(FILE *t, const struct front *f, bool ready, struct owner_now now)
{
    struct credential own;

    figure_name(t, "flynode_info", "gauge", "Node information in labels. The value is always 1.");
    (void)fprintf(t, "flynode_info{version=\"%s\"} 1\n", FLY_VERSION);
    figure_one(t, "flynode_ready", "gauge", "Whether the node is ready to serve (1) or not (0).",
               ready);
    renewal_credential(f->config.identity, &own);
    figure_one(t, "flynode_certificate_left_seconds", "gauge",
               "Seconds until the node's certificate expires.",
               (double)(own.expires_ms - now.wall_ms) / 1000);
    figure_one(t, "flynode_revocations_unheard_seconds", "gauge",
               "Seconds since token revocations were synced; 0 without other nodes.",
               (double)front_tokens_unheard_ms(f, now.boot_ms) / 1000);
    figure_one(t, "flynode_launches_active", "gauge", "Launches in progress on this edge.",
               front_launch_count(f));
    figure_one(t, "flynode_watchers", "gauge", "Open event streams to clients.",
               front_watch_count(f));
    figure_name(t, "flynode_placement_calls_total", "counter",
                "Calls sent to the owners of other nodes' slices, by transport.");
    (void)fprintf(t,
                  "flynode_placement_calls_total{transport=\"nng\"} %" PRIu64
                  "\nflynode_placement_calls_total{transport=\"socket\"} %" PRIu64 "\n",
                  router_calls_sent(f->config.router, true),
                  router_calls_sent(f->config.router, false));
}

enum fly_status front_watch_node(struct front *f, const char *address, struct rpc_server *server,
                                 struct fly_error *error)
{
    const enum fly_status status =
        strcmp(address, "off") != 0
            ? status_page_create(&monitoring_state(f)->page, address, server, error)
            : FLY_OK;

    f->exports_metrics = monitoring_state(f)->page != NULL;
    return status;
}

void front_unwatch_node(struct front *f)
{
    status_page_destroy(monitoring_state(f)->page);
    monitoring_state(f)->page = NULL;
    f->exports_metrics = false;
}

static void front_figures_tick(struct front *f, struct owner_now now)
{
    struct owner *owner = f->host != NULL ? host_owner(f->host) : NULL;
    const bool leads = owner != NULL && owner_quarantined(owner) == NULL;

    if (monitoring_state(f)->page == NULL || now.boot_ms < monitoring_state(f)->figures_ms) {
        return;
    }
    monitoring_state(f)->figures_ms = now.boot_ms + EVERY_MS;
    bool ready = f->open && !f->stopping &&
                 (f->config.tag == 0 || leads ||
                  directory_led_by_another(f->config.directory, f->config.tag));
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);
    FLY_CHECK(out != NULL);
    put_self(out, f, ready, now);
    put_members(out, f->config.directory);
    put_door(out, &f->gate.stats);
    if (leads) {
        put_slice(out, owner_state(owner));
    }
    lab_figures_put(out, f, now);
    PLATFORM_CALL(f->config.hooks, write_metrics, f, out, now);
    FLY_CHECK(fclose(out) == 0);
    status_page_tell(monitoring_state(f)->page, ready, text, size);
}

static int64_t front_figures_deadline(const struct front *f)
{
    return monitoring_state(f)->page != NULL ? monitoring_state(f)->figures_ms : INT64_MAX;
}

extern const struct front_method trace_methods[];

const struct feature monitoring_feature = {
    .methods = FEATURE_METHODS(trace_methods),
    .state_size = sizeof(struct monitoring_state),
    .tick = front_figures_tick,
    .deadline = front_figures_deadline,
};
