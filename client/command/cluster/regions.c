/* flyrpc regions - a table of regions: what is there, what is free. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/cli/absent_peer.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/machine_list.h"
#include "client/cli/print.h"
#include "client/lib/output/regions.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

enum { KEY_FILTER = 1, KEY_SORT, KEY_ALL };

static const struct argp_option options[] = {
    {"status", KEY_FILTER, "STATUS", 0,
     "Filter by status: operational, degraded, maintenance or offline", 0},
    {"filter", KEY_FILTER, NULL, OPTION_ALIAS, NULL, 0},
    {"sort", KEY_SORT, "BY", 0, "Sort by code (default), location, status or free (cores)", 0},
    {"all", KEY_ALL, NULL, 0, "Include regions without machines (--json always does)", 0},
    {0},
};

struct input {
    const char *status; /* NULL: all */
    enum regions_order order;
    bool all;
};

static void take(int key, const char *value, void *user)
{
    static const char *const statuses[] = {"operational", "degraded", "maintenance", "offline"};
    struct input *input = user;

    if (key == KEY_ALL) {
        input->all = true;
        return;
    }
    if (key == KEY_SORT) {
        if (!regions_order_find(value, &input->order)) {
            command_usage("--sort: '%.40s' is not one of code, location, status, free", value);
        }
        return;
    }
    /* fly-light's word, which its own filter never matched */
    value = strcasecmp(value, "online") == 0 ? "operational" : value;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(statuses); i++) {
        if (strcasecmp(value, statuses[i]) == 0) {
            input->status = statuses[i];
            return;
        }
    }
    command_usage("--status: '%.40s' is not one of operational, degraded, maintenance, offline",
                  value);
}

/* "SIN~" for one of which nothing was heard lately, and afterwards what the mark means. Where only
 * some owners are silent their machines are counted as unreachable. */
static void mark_stale(const Fly__V1__Region *region, char *code, size_t max, uint64_t *oldest_ms)
{
    bool some_live = region->unreachable > 0 && region->unreachable < region->machines;
    bool stale = !some_live && region->stale_ms > COMMAND_STALE_MS;

    (void)snprintf(code, max, "%s%s", region->code, stale ? "~" : "");
    *oldest_ms = stale && region->stale_ms > *oldest_ms ? region->stale_ms : *oldest_ms;
}

/* "34", "34 (2 cordoned, 33 unreachable)" */
static void machines_text(const Fly__V1__Region *region, char *out, size_t max)
{
    size_t used = 0;

    fly_text_append(out, max, &used, "%u", region->machines);

    if (region->cordoned > 0) {
        fly_text_append(out, max, &used, " (%u cordoned", region->cordoned);
    }
    if (region->unreachable > 0) {
        fly_text_append(out, max, &used, "%s%u unreachable", region->cordoned > 0 ? ", " : " (",
                        region->unreachable);
    }
    if (region->cordoned > 0 || region->unreachable > 0) {
        fly_text_append(out, max, &used, ")");
    }
}

static void put_table(Fly__V1__Region *const *regions, size_t count, bool all)
{
    static const struct table_column columns[] = {{"CODE", false},
                                                  {"CITY", false},
                                                  {"STATUS", false},
                                                  {"MACHINES", true},
                                                  {"CORES FREE/TOTAL", true},
                                                  {"MEMORY FREE/TOTAL", true}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    uint64_t oldest_ms = 0;
    size_t empty = 0;

    TABLE_RANK(table, "CORES FREE/TOTAL", "MEMORY FREE/TOTAL", "MACHINES", "CITY");
    for (size_t i = 0; i < count; i++) {
        const Fly__V1__Region *region = regions[i];
        if (region->machines == 0 && !all) {
            empty++;
            continue;
        }
        char code[64];
        char machines[64];
        char cores_free[CORES_TEXT_SIZE];
        char cores[2 * CORES_TEXT_SIZE];
        char memory_free[FLY_TIME_TEXT_SIZE];
        char memory_total[FLY_TIME_TEXT_SIZE];
        char memory[2 * FLY_TIME_TEXT_SIZE];
        machines_text(region, machines, sizeof machines);
        (void)snprintf(
            cores, sizeof cores, "%s/%llu",
            machine_free_cores_text(region->cores_free, region->extra_millicores_free, cores_free),
            (unsigned long long)region->cores_total);
        fly_size_format(region->memory_free_bytes, memory_free);
        fly_size_format(region->memory_total_bytes, memory_total);
        (void)snprintf(memory, sizeof memory, "%s/%s", memory_free, memory_total);
        mark_stale(region, code, sizeof code, &oldest_ms);
        FLY_CHECK(table_add(table, (const char *const[]){code, region->city, region->status,
                                                         machines, cores, memory}));
    }
    table_finish(table, stdout);
    if (oldest_ms > COMMAND_STALE_MS) {
        char age[COMMAND_AGE_TEXT];
        command_age_text(oldest_ms, age);
        (void)printf("~ no recent update from slice owners (%s): free capacity may be stale\n",
                     age);
    }
    if (empty > 0) {
        (void)printf("%zu without machines: use --all to show them\n", empty);
    }
}

static void put_json(Fly__V1__Region *const *regions, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        command_put_json_element(shape_region(regions[i]), i);
    }
    command_end_json_elements(count);
}

COMMAND_MAIN(command_regions_list)
{
    struct input input = {.order = REGIONS_BY_CODE};
    const struct command_spec spec = {
        .name = "flyrpc regions list",
        .over_nng = true,
        .doc = "Lists the regions with their machines and free capacity.",
        .options = options,
        .take = take,
        .user = &input,
    };
    Fly__V1__RegionsRequest request = FLY__V1__REGIONS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (command_call(&command, &rpc_edge_regions, &request.base, false, &reply, &code) == FLY_OK) {
        const Fly__V1__RegionsReply *message = (const Fly__V1__RegionsReply *)reply.message;
        Fly__V1__Region **shown = calloc(message->n_regions + 1, sizeof(Fly__V1__Region *));
        FLY_CHECK(shown != NULL);
        size_t count = 0;
        for (size_t i = 0; i < message->n_regions; i++) {
            if (input.status == NULL ||
                strcasecmp(message->regions[i]->status, input.status) == 0) {
                shown[count++] = message->regions[i];
            }
        }
        regions_sort(shown, count, input.order);
        if (command.json) {
            put_json(shown, count);
        } else {
            put_table(shown, count, input.all);
        }
        free(shown);
        code = command_say_unheard(&command, message->unheard, message->n_unheard, message->absent,
                                   message->n_absent);
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}
