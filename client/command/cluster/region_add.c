/* flyrpc region add - a site of one's own, or other words about a region. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/cli/arguments.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"

command_main command_regions_list;

enum { KEY_COUNTRY = 1, KEY_AT, KEY_STATUS };

static const struct argp_option options[] = {
    {"country", KEY_COUNTRY, "NAME", 0, "Country of the region", 0},
    {"at", KEY_AT, "LAT,LON", 0, "Coordinates, such as 52.52,13.40; used to find nearby regions",
     0},
    {"status", KEY_STATUS, "STATUS", 0, "operational (default), degraded, maintenance or offline",
     0},
    {0},
};

static void take_position(const char *value, Fly__V1__Region *region)
{
    char *comma = NULL;
    char *end = NULL;

    region->latitude = strtod(value, &comma);
    if (comma != value && *comma == ',') {
        region->longitude = strtod(comma + 1, &end);
    }
    if (end == NULL || end == comma + 1 || *end != '\0') {
        command_usage("--at: '%.40s' is not a latitude and a longitude such as 52.52,13.40", value);
    }
    region->has_position = true;
}

static void take(int key, const char *value, void *user)
{
    Fly__V1__Region *region = user;

    if (key == KEY_AT) {
        take_position(value, region);
    } else {
        *(key == KEY_COUNTRY ? &region->country : &region->status) = (char *)(uintptr_t)value;
    }
}

/* Completes `region` from the one that has its code, and borrows from `reply`. Returns an exit
 * code. */
static int keep_settings(struct command *command, Fly__V1__Region *region, struct rpc_reply *reply)
{
    const Fly__V1__RegionsRequest request = FLY__V1__REGIONS_REQUEST__INIT;
    struct failure failure = {0};
    const enum fly_status status =
        command_try(command, &rpc_edge_regions, &request.base, reply, &failure);
    const Fly__V1__RegionsReply *all = (const Fly__V1__RegionsReply *)reply->message;
    int code = EXIT_DONE;

    for (size_t i = 0; status == FLY_OK && i < all->n_regions; i++) {
        const Fly__V1__Region *now = all->regions[i];
        if (strcasecmp(now->code, region->code) != 0) {
            continue;
        }
        region->country = region->country != NULL ? region->country : now->country;
        region->status =
            region->status != NULL || now->city[0] == '\0' ? region->status : now->status;
        if (!region->has_position) {
            region->has_position = now->has_position;
            region->latitude = now->latitude;
            region->longitude = now->longitude;
        }
    }
    if (status == FLY_PERMISSION_DENIED) {
        command_say(command,
                    "without the scope regions, settings that you omit get their defaults");
    } else if (status != FLY_OK) {
        code = command_fail(command, &failure);
    }
    region->country = region->country != NULL ? region->country : (char *)(uintptr_t) "";
    region->status = region->status != NULL ? region->status : (char *)(uintptr_t) "operational";
    failure_fini(&failure);
    return code;
}

static int add(int argc, char **argv)
{
    Fly__V1__Region region = FLY__V1__REGION__INIT;
    const struct command_spec spec = {
        .name = "flyrpc regions add",
        .args_doc = "CODE NAME",
        .doc =
            "Adds a custom region to the cluster.\v"
            "An existing region keeps the settings that you omit. Needs a token with scope admin.",
        .words_min = 2,
        .words_max = 2,
        .options = options,
        .take = take,
        .user = &region,
    };
    Fly__V1__SetRequest request = FLY__V1__SET_REQUEST__INIT;
    char code[REGION_WORD_SIZE];
    struct rpc_reply present = {0};
    struct rpc_reply reply = {0};
    struct command command;
    int exit_code = EXIT_DONE;

    region.country = region.status = NULL;
    command_begin(&command, &spec, argc, argv);
    command_region(command.words[0], code, sizeof code);
    region.code = code;
    region.city = (char *)(uintptr_t)command.words[1];
    request.region = &region;
    exit_code = keep_settings(&command, &region, &present);
    if (exit_code == EXIT_DONE &&
        command_call(&command, &rpc_edge_set, &request.base, true, &reply, &exit_code) == FLY_OK) {
        command_did(&command, "region %s was added", code);
        if (command.json) {
            command_put_json(json_pack("{ss,ss}", "code", code, "city", region.city));
        } else {
            command_put_line("added", code);
            command_say(&command, "to add a machine to the region, run: flynode join --region %s",
                        code);
        }
    }
    rpc_reply_fini(&present);
    rpc_reply_fini(&reply);
    return command_end(&command, exit_code);
}

COMMAND_MAIN(command_regions)
{
    static const struct command_entry commands[] = {
        {"list", command_regions_list, "List regions with their machines and free capacity", NULL},
        {"add", add, "Add or update a custom region", "CELLAR Cellar --at 52.52,13.40"},
    };

    return command_dispatch("flyrpc regions", "Lists regions, or adds one.", commands,
                            FLY_ARRAY_COUNT(commands), argc, argv);
}
