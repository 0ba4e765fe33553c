#include "client/cli/vm_end.h"

#include <string.h>

#include "client/lib/output/event_words.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/append.h"
#include "proto/base/clock.h"

enum { SEARCH_MS = 1500, NAMESAKES_MAX = 50 };

static bool search(struct command *command, Fly__V1__HistoryRequest request, struct vm_end *end)
{
    Fly__V1__EventType type = FLY__V1__EVENT_TYPE__EVENT_VM_DESTROYED;
    int64_t until_ms = 0;

    *end = (struct vm_end){0};
    request.types = &type;
    request.n_types = 1;
    request.limit = request.vm[0] != '\0' ? 1 : NAMESAKES_MAX;
    do {
        struct rpc_reply reply = {0};
        const bool answered = command_try_once(command, &rpc_edge_history, &request.base, &reply);
        rpc_reply_fini(&end->page);
        rpc_reply_move(&end->page, &reply);
        if (!answered) {
            return false;
        }
        const Fly__V1__HistoryReply *page = (const Fly__V1__HistoryReply *)end->page.message;
        for (size_t i = 0; i < page->n_events; i++) {
            if (request.vm[0] != '\0' || page->events[i]->reserved) {
                end->event = page->events[i];
                return true;
            }
        }
        if (until_ms == 0) { /* the first page may have waited for a silent peer */
            until_ms = fly_clock_boot_ms() + SEARCH_MS;
        }
        request.before = page->next;
    } while (request.before[0] != '\0' && fly_clock_boot_ms() < until_ms);
    return false;
}

bool vm_end_of_id(struct command *command, const char *id, struct vm_end *end)
{
    Fly__V1__HistoryRequest request = FLY__V1__HISTORY_REQUEST__INIT;

    request.vm = (char *)(uintptr_t)id;
    return search(command, request, end);
}

bool vm_end_of_name(struct command *command, const char *name, const char *user, struct vm_end *end)
{
    Fly__V1__HistoryRequest request = FLY__V1__HISTORY_REQUEST__INIT;
    struct vm_end own = {0};

    request.name = (char *)(uintptr_t)name;
    if (!search(command, request, end)) {
        return false;
    }
    request.owner = (char *)(uintptr_t)user;
    if (strcmp(end->event->owner, user) != 0 && search(command, request, &own)) {
        rpc_reply_fini(&end->page);
        rpc_reply_move(&end->page, &own.page);
        end->event = own.event;
    }
    vm_end_fini(&own);
    return true;
}

bool vm_end_on_machine(struct command *command, const char *machine, const char *user,
                       struct vm_end *end)
{
    Fly__V1__HistoryRequest request = FLY__V1__HISTORY_REQUEST__INIT;

    request.machine = (char *)(uintptr_t)machine;
    request.owner = (char *)(uintptr_t)user;
    return search(command, request, end);
}

bool vm_end_is_ruled_out(struct command *command, const char *name, const char *user,
                         int64_t since_ms)
{
    Fly__V1__HistoryRequest request = FLY__V1__HISTORY_REQUEST__INIT;
    struct vm_end end;

    request.name = (char *)(uintptr_t)name;
    request.owner = (char *)(uintptr_t)user;
    request.since_ms = since_ms;
    const bool found = search(command, request, &end);
    const Fly__V1__HistoryReply *last = (const Fly__V1__HistoryReply *)end.page.message;
    const bool is_ruled_out = !found && end.page.status == FLY_OK && last != NULL &&
                              last->next[0] == '\0' && last->n_unreachable == 0;

    vm_end_fini(&end);
    return is_ruled_out;
}

void vm_end_fini(struct vm_end *end)
{
    rpc_reply_fini(&end->page);
    end->event = NULL;
}

const char *vm_end_words(const Fly__V1__Event *event, char out[static RPC_TEXT_SIZE])
{
    char cause[END_WORDS_SIZE];
    size_t used = 0;

    fly_text_append(out, RPC_TEXT_SIZE, &used, "%s", end_words(event, cause));
    if (used == 0 && event->by[0] != '\0') { /* an earlier release has recorded the event */
        fly_text_append(out, RPC_TEXT_SIZE, &used, "destroyed by %s", event->by);
    }
    if (event->end_reason[0] != '\0') {
        fly_text_append(out, RPC_TEXT_SIZE, &used, ": %s", event->end_reason);
    }
    return out;
}
