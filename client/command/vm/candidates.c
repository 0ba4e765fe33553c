/*
 * flyrpc candidates - machines that probably have capacity for a VM.
 */
#include <stdio.h>

#include "client/cli/absent_peer.h"
#include "client/cli/dispatch.h"
#include "client/cli/label_note.h"
#include "client/cli/machine_table.h"
#include "client/cli/print.h"
#include "client/lib/output/holding.h"
#include "client/lib/output/shape_reply.h"
#include "client/lib/output/text.h"
#include "client/workload/launch_options.h"
#include "client/workload/times.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"
#include "proto/model/booking.h"
#include "proto/model/devices.h"

enum { KEY_COUNT = 900, KEY_PROGRAM, KEY_AT, KEY_UNTIL, COUNT_MAX = 1000 };

struct query {
    struct launch_input input;
    uint32_t count;
    bool program;
    const char *at;
    const char *until;
};

static void take(int key, const char *value, void *user)
{
    struct query *query = user;

    if (key == KEY_PROGRAM) {
        query->program = true;
    } else if (key == KEY_AT || key == KEY_UNTIL) {
        *(key == KEY_AT ? &query->at : &query->until) = value;
    } else if (key == KEY_COUNT) {
        query->count = command_number(command_plain(value), 4);
        if (query->count == 0 || query->count > COUNT_MAX) {
            command_usage("--count: '%.40s' is not a number from 1 to %d", value, COUNT_MAX);
        }
    } else {
        launch_take(key, value, &query->input);
    }
}

/* Precedes launch_check, because a booking is a whole machine. */
static void take_times(struct query *query, Fly__V1__CandidatesRequest *request)
{
    const uint32_t ttl_s = query->input.program.workload.ttl_s;
    const int64_t now_ms = fly_clock_wall_ms();

    if (query->until != NULL && ttl_s != 0) {
        command_usage("--until and --ttl both set the end: give only one");
    }
    if (query->at != NULL && query->until == NULL && ttl_s == 0) {
        command_usage("--at needs an end: add --until or --ttl");
    }
    if (query->at != NULL && (query->program || query->input.arch != NULL ||
                              query->input.memory != NULL || query->input.cores != 0)) {
        command_usage("--at lists whole machines, so it takes neither a size nor a program");
    }
    if (query->at != NULL) {
        query->input.whole_machine = true;
        request->starts_at_ms = times_start(query->at, now_ms);
    }
    if (query->until != NULL) {
        request->ends_at_ms = times_end(query->until, request->starts_at_ms, now_ms);
    } else if (ttl_s != 0) {
        request->ends_at_ms =
            (query->at != NULL ? request->starts_at_ms : now_ms) + booking_ms(ttl_s);
    }
}

/* For a booking, the owners were asked, so one that is absent leaves the list incomplete. */
static int put_bookable(const struct command *command, const Fly__V1__CandidatesReply *reply)
{
    char period[HOLDING_TEXT_SIZE];

    for (size_t i = 0; i < reply->n_absent; i++) {
        (void)command_say_unheard(command, &reply->absent[i]->slice, 1, reply->absent,
                                  reply->n_absent);
    }
    if (reply->n_candidates < reply->machines && !command->json) {
        command_say(command, "%u machines could be booked; --count lists more", reply->machines);
    } else if (reply->n_candidates == 0 && reply->n_absent == 0) {
        command_say(command, "no listed machine%s%s%s%s %s%s",
                    reply->devices[0] != '\0' ? " with the devices " : "", reply->devices,
                    reply->where[0] != '\0' ? " that matches " : "", reply->where,
                    reply->no_match ? "exists; 'flyrpc machines' shows them all" : "can be booked ",
                    reply->no_match
                        ? ""
                        : holding_local_period(reply->starts_at_ms, reply->ends_at_ms, period));
    }
    if (reply->over_quota > 0 && !command->json) {
        command_say(command, "note: %u free machine%s would exceed your quota then",
                    reply->over_quota, reply->over_quota == 1 ? "" : "s");
    }
    if (reply->awaited > 0 && !command->json) {
        command_say(command, "note: a booking of %u free machine%s would pass a waiter",
                    reply->awaited, reply->awaited == 1 ? "" : "s");
    }
    return reply->n_absent > 0       ? EXIT_TRY_AGAIN
           : reply->n_candidates > 0 ? EXIT_DONE
                                     : EXIT_NO_PLACEMENT;
}

static int put_reply(const struct command *command, bool whole,
                     const Fly__V1__CandidatesReply *reply)
{
    if (command->json) {
        command_put_json(shape_candidates(&reply->base));
    } else if (reply->n_candidates > 0) {
        table_finish(machine_table_of_candidates(reply), stdout);
    }
    if (reply->other_teams[0] != '\0' && reply->n_absent == 0) {
        command_say(command, "the suitable machines serve only other teams: %.200s",
                    reply->other_teams);
        return EXIT_NO_PLACEMENT;
    }
    label_note_unknown_keys(command, reply->unknown_keys);
    if (reply->starts_at_ms != 0) {
        return put_bookable(command, reply);
    }
    const int code = command_say_unheard(command, reply->unheard, reply->n_unheard, reply->absent,
                                         reply->n_absent);
    if (reply->n_candidates > 0) {
        return code;
    }
    if (reply->n_absent > 0) {
        char peer[ABSENT_PEER_TEXT_SIZE];
        command_say(
            command, "no reachable machine has capacity for this VM, and %s is unavailable",
            absent_peer_text(reply->absent[0]->slice, reply->absent, reply->n_absent, peer));
        return EXIT_TRY_AGAIN;
    }
    if (whole || reply->devices[0] != '\0') {
        command_say(command, "no listed machine%s%s%s%s %s; 'flyrpc machines' shows them all",
                    reply->devices[0] != '\0' ? " with the devices " : "", reply->devices,
                    reply->where[0] != '\0' ? " that matches " : "", reply->where,
                    reply->no_match ? "exists"
                    : whole         ? "is free"
                                    : "has enough free devices and capacity");
    } else if (reply->no_match) {
        command_say(command, "no machine matches %s; 'flyrpc machines' shows the labels",
                    reply->where);
    } else if (reply->where[0] != '\0') {
        command_say(command,
                    "the machines that match %s are full or cannot take this VM; 'flyrpc why' "
                    "shows the reasons",
                    reply->where);
    } else {
        command_say(command, "no machine has capacity for this VM; 'flyrpc why' shows the reasons");
    }
    return code == EXIT_DONE ? EXIT_NO_PLACEMENT : code;
}

COMMAND_MAIN(command_candidates)
{
    static const char *const shared[] = {"region", "memory",        "cores",  "arch", "binpack",
                                         "where",  "whole-machine", "device", "ttl"};
    static struct query query = {.input = {.region = "any"}};
    struct argp_option options[FLY_ARRAY_COUNT(shared) + 5] = {
        {"count", KEY_COUNT, "N", 0, "Machines to list (default 8, at most 1000)", 0},
        {"program", KEY_PROGRAM, NULL, 0, "List only hosts that run programs", 0},
        {"at", KEY_AT, "WHEN", 0, "List whole machines that are bookable from then", 0},
        {"until", KEY_UNTIL, "WHEN", 0, "The booking's or VM's end, instead of --ttl", 0},
    };
    const struct command_spec spec = {
        .name = "flyrpc candidates",
        .over_nng = true,
        .doc = "Lists machines that probably have capacity for a VM, the best first.\v"
               "Reserves nothing. FITS is the number of such VMs that fit, FREE UNTIL the latest "
               "end that a booking allows, and AGE the time since the edge heard from the "
               "machine's owner. 'flyrpc launch --candidates' tries machines in turn. Exits 2 if "
               "no machine has capacity, or 75 if an unavailable peer may have some.",
        .options = options,
        .take = take,
        .user = &query,
    };
    Fly__V1__CandidatesRequest request = FLY__V1__CANDIDATES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    launch_options_take(shared, FLY_ARRAY_COUNT(shared), options + 4);
    if (argc > 1 && command_is_list_word(argv[1])) {
        argc--;
        argv++;
    }
    command_begin(&command, &spec, argc, argv);
    take_times(&query, &request);
    launch_check(&query.input);
    request.region = query.input.region;
    request.cores = query.input.cores;
    request.memory_bytes = query.input.memory_bytes;
    RESERVATION_SET(&request, VM_SIZE_RESERVATION(&query.input));
    request.packing = (Fly__V1__Packing)query.input.packing;
    request.count = query.count;
    request.where = query.input.where;
    request.whole_machine = query.input.whole_machine;
    request.devices = query.input.devices;
    request.program = query.program;
    if (query.input.arch != NULL) {
        request.arch = (char *)query.input.arch;
    }
    if ((request.ends_at_ms == 0 || command_requires(&command, CHANGE_TIMED_CANDIDATES, &code)) &&
        command_call(&command, &rpc_edge_candidates, &request.base, false, &reply, &code) ==
            FLY_OK) {
        code = put_reply(&command, request.whole_machine,
                         (const Fly__V1__CandidatesReply *)reply.message);
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}
