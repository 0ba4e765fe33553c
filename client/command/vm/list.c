/* flyrpc list - VMs, page by page until there are no more. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/absent_peer.h"
#include "client/cli/arguments.h"
#include "client/cli/booking_list.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/cli/vm_table.h"
#include "client/command/vm/list_waiting.h"
#include "client/lib/output/shape.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"

enum {
    KEY_REGION = 1,
    KEY_STATE,
    KEY_MACHINE,
    KEY_NAME,
    KEY_SUBJECT,
    KEY_LABEL,
    KEY_WAITING,
    KEY_BOOKED,
    PAGE_SIZE = 1000,
    PAGES_MAX = 1000,
};

static const struct argp_option options[] = {
    {"region", KEY_REGION, "CODE", 0, "Filter by region", 0},
    {"machine", KEY_MACHINE, "NAME", 0,
     "Filter by machine; with --waiting, by a machine that would suit", 0},
    {"name", KEY_NAME, "PREFIX", 0, "Filter by name prefix", 0},
    {"subject", KEY_SUBJECT, "NAME", 0, "Filter by owner", 0},
    {"label", KEY_LABEL, "WORD", 0, "Filter by label", 0},
    {"state", KEY_STATE, "STATE", 0,
     "Filter by state: creating, started, stopping, stopped, destroyed, failed", 0},
    {"booked", KEY_BOOKED, NULL, 0,
     "List the bookings that have not started instead, by their starts", 0},
    {"waiting", KEY_WAITING, NULL, 0,
     "List the launches that wait for room instead, in their order", 0},
    {0},
};

struct input {
    char region[64];
    const char *machine;
    const char *name;
    const char *subject;
    const char *label;
    uint32_t state;
    bool waiting;
    bool booked;
};

static void take(int key, const char *value, void *user)
{
    struct input *input = user;

    if (key == KEY_MACHINE || key == KEY_NAME || key == KEY_SUBJECT || key == KEY_LABEL) {
        *(key == KEY_MACHINE ? &input->machine
          : key == KEY_NAME  ? &input->name
          : key == KEY_LABEL ? &input->label
                             : &input->subject) = command_plain(value);
        return;
    }
    if (key == KEY_WAITING || key == KEY_BOOKED) {
        *(key == KEY_WAITING ? &input->waiting : &input->booked) = true;
        return;
    }
    if (key == KEY_STATE) {
        if (!shape_vm_state_find(value, &input->state)) {
            command_usage("--state: '%.40s' is not one of creating, started, stopping, stopped, "
                          "destroyed, failed",
                          value);
        }
        return;
    }
    command_region(value, input->region, sizeof input->region);
}

enum { MISSING_MAX = 256 };

/* What came. */
struct shown {
    struct rpc_reply *pages;
    size_t page_count;
    char missing[MISSING_MAX][ABSENT_PEER_TEXT_SIZE]; /* peers that did not answer, each once */
    size_t missing_count;
};

static void add_missing(struct shown *shown, const char *peer)
{
    for (size_t i = 0; i < shown->missing_count; i++) {
        if (strcmp(shown->missing[i], peer) == 0) {
            return;
        }
    }
    if (shown->missing_count < MISSING_MAX) {
        (void)snprintf(shown->missing[shown->missing_count++], ABSENT_PEER_TEXT_SIZE, "%s", peer);
    }
}

/* All pages; nothing is printed before the last one is there, so that an error stands alone. */
static int fetch(struct command *command, const struct input *input, struct shown *shown)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;
    int code = EXIT_DONE;

    request.region = (char *)(uintptr_t)input->region;
    request.machine = (char *)(uintptr_t)input->machine;
    request.name_prefix = (char *)(uintptr_t)input->name;
    request.subject = (char *)(uintptr_t)input->subject;
    request.label = (char *)(uintptr_t)input->label;
    request.state = (Fly__V1__VmState)input->state;
    request.limit = PAGE_SIZE;
    do {
        struct rpc_reply *reply = command_next_page(&shown->pages, &shown->page_count);
        if (command_call(command, &rpc_edge_list, &request.base, false, reply, &code) != FLY_OK) {
            return code;
        }
        const Fly__V1__ListReply *page = (const Fly__V1__ListReply *)reply->message;
        for (size_t i = 0; i < page->n_unreachable; i++) {
            char peer[ABSENT_PEER_TEXT_SIZE];
            add_missing(shown,
                        absent_peer_text(page->unreachable[i], page->absent, page->n_absent, peer));
        }
        if (page->n_vms > PAGE_SIZE || (page->next != 0 && page->next == request.after)) {
            return command_fail_text(
                command,
                "the edge returned an invalid page: too many results, or a repeated cursor");
        }
        request.after = page->next;
        if (request.after != 0 && shown->page_count == PAGES_MAX) {
            return command_fail_text(command, "the edge returned more than 1,000 pages of VMs: use "
                                              "a filter, as in 'flyrpc list --region SIN'");
        }
    } while (request.after != 0);
    return EXIT_DONE;
}

static void put_table(const struct shown *shown, bool of_bookings)
{
    const Fly__V1__Vm **vms = calloc(shown->page_count * PAGE_SIZE, sizeof(const Fly__V1__Vm *));
    size_t count = 0;

    FLY_CHECK(vms != NULL);
    for (size_t i = 0; i < shown->page_count; i++) {
        const Fly__V1__ListReply *page = (const Fly__V1__ListReply *)shown->pages[i].message;
        for (size_t k = 0; k < page->n_vms; k++) {
            vms[count++] = page->vms[k];
        }
    }
    table_finish(of_bookings ? booking_table(vms, count) : vm_table(vms, count), stdout);
    free(vms);
}

/* As they came; frees each page behind it. */
static void put_json(struct shown *shown)
{
    size_t count = 0;

    for (size_t i = 0; i < shown->page_count; i++) {
        const Fly__V1__ListReply *page = (const Fly__V1__ListReply *)shown->pages[i].message;
        for (size_t k = 0; k < page->n_vms; k++) {
            command_put_json_element(shape_vm(page->vms[k]), count++);
        }
        rpc_reply_fini(&shown->pages[i]);
    }
    command_end_json_elements(count);
}

COMMAND_MAIN(command_list)
{
    struct input input = {.machine = "", .name = "", .subject = "", .label = ""};
    const struct command_spec spec = {
        .name = "flyrpc list",
        .doc = "Lists the VMs that match all filters. Destroyed VMs and bookings are hidden by "
               "default.\v"
               "If a slice does not answer, lists the VMs of the other slices and exits 75.",
        .options = options,
        .take = take,
        .user = &input,
    };
    struct shown shown = {0};
    struct command command;

    command_begin(&command, &spec, argc, argv);
    if (input.booked && (input.waiting || input.state != 0)) {
        command_usage("--booked takes neither --waiting nor --state");
    }
    input.state = input.booked ? FLY__V1__VM_STATE__VM_STATE_BOOKED : input.state;
    if (input.waiting && input.state != 0) {
        command_usage("--waiting takes no --state: a waiter has no VM yet");
    }
    if (input.waiting) {
        const struct waiting_filter filter = {input.region, input.name, input.subject, input.label,
                                              input.machine};
        return command_end(&command, list_waiting(&command, &filter));
    }
    int code = fetch(&command, &input, &shown);
    if (code == EXIT_DONE) {
        command.json ? put_json(&shown)
                     : put_table(&shown, input.state == FLY__V1__VM_STATE__VM_STATE_BOOKED);
    }
    command_free_pages(shown.pages, shown.page_count);
    for (size_t i = 0; code != EXIT_ERROR && i < shown.missing_count; i++) {
        command_say(&command, "incomplete result: %s does not answer, so its VMs are missing",
                    shown.missing[i]);
        code = code == EXIT_DONE ? EXIT_TRY_AGAIN : code;
    }
    return command_end(&command, code);
}
