#include "client/cli/machine_list.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/absent_peer.h"
#include "client/cli/arguments.h"
#include "client/cli/label_note.h"
#include "client/cli/print.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/reservation.h"
#include "proto/model/machine.h"
#include "proto/model/machine_labels.h"

enum { PAGE_SIZE = 4000, PAGES_MAX = 250 };

static void keep(struct machine_list *list, const Fly__V1__Machine *machine)
{
    if (list->count == list->max) {
        list->max = list->max * 2 + PAGE_SIZE;
        list->machines = realloc(list->machines, list->max * sizeof(const Fly__V1__Machine *));
        FLY_CHECK(list->machines != NULL);
    }
    list->machines[list->count++] = machine;
}

static bool same(const Fly__V1__Machine *a, const Fly__V1__Machine *b)
{
    return strcmp(a->slice, b->slice) == 0 && strcmp(a->name, b->name) == 0;
}

/* A page that begins in a slice from its start again: what was told of that slice goes. */
static void drop_told_again(struct machine_list *list, size_t first,
                            const Fly__V1__ListMachinesReply *page)
{
    for (size_t i = list->count; page->n_machines > 0 && i > first; i--) {
        if (strcmp(list->machines[i - 1]->slice, page->machines[0]->slice) != 0) {
            return;
        }
        if (same(list->machines[i - 1], page->machines[0])) {
            list->count = i - 1;
            return;
        }
    }
}

int machine_list_fetch(struct command *command, const char *region, const char *prefix,
                       uint32_t limit, struct machine_list *list)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;
    const size_t first = list->count;
    int code = EXIT_DONE;

    request.region = (char *)(uintptr_t)region;
    request.name_prefix = (char *)(uintptr_t)prefix;
    request.where = list->where;
    do {
        struct rpc_reply *reply = command_next_page(&list->pages, &list->page_count);
        size_t left = limit - (list->count - first);
        request.limit = limit != 0 && left < PAGE_SIZE ? (uint32_t)left : PAGE_SIZE;
        if (command_call(command, &rpc_edge_machines, &request.base, false, reply, &code) !=
            FLY_OK) {
            return code;
        }
        const Fly__V1__ListMachinesReply *page = (const Fly__V1__ListMachinesReply *)reply->message;
        if (page->n_machines > request.limit ||
            (page->next[0] != '\0' && strcmp(page->next, request.after) == 0)) {
            return command_fail_text(
                command,
                "the edge returned an invalid page: too many results, or a repeated cursor");
        }
        list->caller_teams = page->caller_teams;
        drop_told_again(list, first, page);
        for (size_t i = 0; i < page->n_machines; i++) {
            keep(list, page->machines[i]);
        }
        request.after = page->next;
        if (request.after[0] != '\0' && list->page_count >= PAGES_MAX) {
            return command_fail_text(
                command, "the edge returned more than 250 pages of machines: narrow the request, "
                         "as in 'flyrpc machines --region SIN --limit 100'");
        }
    } while (request.after[0] != '\0' && (limit == 0 || list->count - first < limit));
    return EXIT_DONE;
}

void machine_take_where(const char *value, char where[static FLY_WHERE_SIZE])
{
    struct fly_error error;

    if (where_add_conditions(where, command_plain(value), &error) != FLY_OK) {
        command_usage("--where: %s; got '%.40s'", error.text, value);
    }
}

const char *machine_cordon_text(const Fly__V1__Machine *machine,
                                char out[static MACHINE_CORDON_TEXT_SIZE])
{
    (void)snprintf(out, MACHINE_CORDON_TEXT_SIZE, "%s%s%s", machine->cordoned_by,
                   machine->cordon_reason[0] != '\0' ? ": " : "", machine->cordon_reason);
    return out;
}

/* "sin-9" stands before "sin-10". */
static int by_place(const void *a, const void *b)
{
    const Fly__V1__Machine *x = *(const Fly__V1__Machine *const *)a;
    const Fly__V1__Machine *y = *(const Fly__V1__Machine *const *)b;
    int order = strcmp(x->region, y->region);

    return order != 0 ? order : strverscmp(x->name, y->name);
}

void machine_list_sort(const Fly__V1__Machine **machines, size_t count)
{
    if (count > 0) {
        qsort(machines, count, sizeof(const Fly__V1__Machine *), by_place);
    }
}

const char *machine_free_cores_text(uint64_t whole_cores, uint64_t extra_millicores,
                                    char out[static CORES_TEXT_SIZE])
{
    return millicores_format(
        machine_millicores(whole_cores, isatty(STDOUT_FILENO) == 1 ? extra_millicores : 0), out);
}

struct machine_room machine_room_text(const Fly__V1__Machine *machine)
{
    struct machine_room out;
    char cores_free[CORES_TEXT_SIZE];
    char memory_free[FLY_TIME_TEXT_SIZE];
    char memory_total[FLY_TIME_TEXT_SIZE];

    fly_size_format(machine->memory_free_bytes, memory_free);
    fly_size_format(machine->memory_bytes, memory_total);
    if (machine->host != NULL) { /* scripts expect a fraction only for a host */
        (void)millicores_format(MILLICORES_FREE(machine), cores_free);
    } else {
        (void)machine_free_cores_text(machine->cores_free, machine->extra_millicores_free,
                                      cores_free);
    }
    (void)snprintf(out.cores, sizeof out.cores, "%s/%u", cores_free, machine->cores);
    (void)snprintf(out.memory, sizeof out.memory, "%s/%s", memory_free, memory_total);
    return out;
}

int machine_list_end(const struct command *command, const struct machine_list *list)
{
    const Fly__V1__ListMachinesReply *last =
        (const Fly__V1__ListMachinesReply *)list->pages[list->page_count - 1].message;

    label_note_unknown_keys(command, last->unknown_keys);
    return command_say_unheard(command, last->unheard, last->n_unheard, last->absent,
                               last->n_absent);
}

void machine_list_fini(struct machine_list *list)
{
    command_free_pages(list->pages, list->page_count);
    free(list->machines);
}
