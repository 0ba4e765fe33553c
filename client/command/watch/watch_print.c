/*
 * watch_print - what a watch writes into a pipe or a file: one line an event, or one JSON object.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/print.h"
#include "client/command/watch/watch.h"
#include "client/lib/output/event_words.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_care.h"
#include "client/lib/output/shape_member_event.h"
#include "client/lib/output/text.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/model/machine.h"

enum {
    STATE_SIZE = SHAPE_VM_WORDS_SIZE + 16,
    TENURE_SIZE = sizeof "  disallowed=" + FLY_NAME_SIZE
};

static const char *or_none(const char *text)
{
    return text != NULL && text[0] != '\0' ? text : "<none>";
}

__attribute__((format(printf, 1, 2))) static void put_text_line(const char *format, ...)
{
    char line[1024];
    char clean[1024];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(line, sizeof line, format, args);
    va_end(args);
    text_clean(line, clean, sizeof clean);
    (void)puts(clean);
}

/* state=started, state="failed: exit code 3" */
static const char *state_text(const struct running *r, char out[static STATE_SIZE])
{
    char words[SHAPE_VM_WORDS_SIZE];
    const char *quote = "";

    shape_vm_words(r, words);
    quote = strchr(words, ' ') != NULL ? "\"" : "";
    (void)snprintf(out, STATE_SIZE, "state=%s%s%s", quote, words, quote);
    return out;
}

/* What has changed in an allocation. The lines of other events stay as scripts know them. */
static const char *tenure_text(const Fly__V1__Event *event, char out[static TENURE_SIZE])
{
    char end[FLY_TIME_TEXT_SIZE];

    if (event->revoked) {
        return "  revoked=true";
    }
    if (event->type == FLY__V1__EVENT_TYPE__EVENT_VM_ACCESS) {
        (void)snprintf(out, TENURE_SIZE, "  %s=%.63s", access_change_name(event->access_change),
                       event->access_user);
        return out;
    }
    if (event->type != FLY__V1__EVENT_TYPE__EVENT_VM_CHANGED || event->ends_at_ms == 0) {
        return "";
    }
    fly_time_format(event->ends_at_ms, end);
    (void)snprintf(out, TENURE_SIZE, "  ends=%s", end);
    return out;
}

void watch_put_event(const struct command *command, const struct watching *watching,
                     const Fly__V1__Event *event)
{
    char cursor[CURSORS_TEXT_SIZE];
    char time[FLY_TIME_TEXT_SIZE];
    char place[64];
    char size[COMMAND_SIZE_TEXT];
    char left[COMMAND_SIZE_TEXT];
    char state[STATE_SIZE];
    char tenure[TENURE_SIZE];
    const struct running running = running_of_event(event);
    bool runs = running.want != FLY__V1__VM_WANT__VM_WANT_NONE;

    if (command->json) {
        command_put_json(shape_event(event, watching_cursor(watching, cursor)));
        return;
    }
    fly_time_format(event->time_ms, time);
    (void)snprintf(place, sizeof place, "%.16s/%llu", event->slice, (unsigned long long)event->seq);
    command_size_text(event->cores, event->memory_bytes, RESERVATION_OF(event), size);
    const struct reservation fraction = {
        (uint32_t)machine_millicores(event->machine_cores_free,
                                     event->machine_extra_millicores_free),
        event->machine_memory_free_bytes};
    const bool shows_fraction = /* scripts expect whole cores */
        event->machine_extra_millicores_free != 0 && isatty(STDOUT_FILENO) == 1;
    command_size_text(event->machine_cores_free, event->machine_memory_free_bytes,
                      shows_fraction ? fraction : (struct reservation){0, 0}, left);
    char care[CARE_EVENT_TEXT_SIZE];
    const bool has_care = care_event_text(event, isatty(STDOUT_FILENO) != 1, care)[0] != '\0';
    bool asked = event->by != NULL && event->by[0] != '\0';
    put_text_line(
        "%s  %s  %-12s  vm=%s  machine=%s  region=%s  size=\"%s\"  free=\"%s\"%s%s%s%s%s%s%s", time,
        place, shape_event_type((uint32_t)event->type), or_none(event->vm), or_none(event->machine),
        or_none(event->region), size, left, runs ? "  " : "",
        runs ? state_text(&running, state) : "", asked ? "  by=" : "", asked ? event->by : "",
        tenure_text(event, tenure), has_care ? "  care=" : "", care);
}

void watch_put_reset(const struct command *command, const struct watching *watching)
{
    const Fly__V1__WatchReply *message = watching->message;
    uint32_t tag = watching_reset_slice(watching);
    char slice[16] = "";

    if (tag != 0) {
        (void)snprintf(slice, sizeof slice, "%06x", tag);
    }
    if (!command->json) {
        bool said = tag == 0 || strstr(message->reset_reason, slice) != NULL;
        command_say(command, "reset%s%s: %s; %zu VMs follow", said ? "" : " of slice ",
                    said ? "" : slice, or_none(message->reset_reason), message->n_vms);
        for (size_t i = 0; i < message->n_vms; i++) {
            const Fly__V1__Vm *vm = message->vms[i];
            const struct running running = running_of_vm(vm);
            char state[STATE_SIZE];
            char size[COMMAND_SIZE_TEXT];
            char time[FLY_TIME_TEXT_SIZE];
            char place[64];
            fly_time_format(vm->created_at_ms, time);
            command_size_text(vm->cores, vm->memory_bytes, RESERVATION_OF(vm), size);
            (void)snprintf(place, sizeof place, "%.16s/%llu", vm->slice,
                           (unsigned long long)vm->seq);
            put_text_line("%s  %s  %-12s  vm=%s  machine=%s  region=%s  size=\"%s\"  %s", time,
                          place, "present", vm->id, vm->machine, vm->region, size,
                          state_text(&running, state));
        }
        return;
    }
    json_t *vms = json_array();
    for (size_t i = 0; i < message->n_vms; i++) {
        FLY_CHECK(json_array_append_new(vms, shape_vm(message->vms[i])) == 0);
    }
    command_put_json(
        json_pack("{s:s,s:o,s:o,s:o,s:o}", "type", "reset", "slice",
                  tag != 0 ? json_string(slice) : json_null(), "reason",
                  shape_text(message->reset_reason), "vms", vms, "cursor",
                  message->cursor[0] != '\0' ? shape_cursor(message->cursor) : json_null()));
}

void watch_put_members(const struct command *command, const Fly__V1__WatchReply *message,
                       struct screen *screen)
{
    char time[FLY_TIME_TEXT_SIZE];
    char line[SCREEN_LINE_SIZE];

    if (command->json && message->members_reset) {
        command_put_json(shape_members_reset(message));
    }
    for (size_t i = 0; i < message->n_members; i++) {
        const Fly__V1__MemberEvent *event = message->members[i];
        const char *type = shape_member_event_type(event);
        fly_time_format(event->time_ms, time);
        if (command->json) {
            command_put_json(shape_member_event(event));
        } else if (screen != NULL) {
            (void)snprintf(line, sizeof line, "%.12s  %-17s %.63s  %.16s",
                           time + strlen("2000-01-01T"), type, event->name, event->state);
            screen_note(screen, line);
        } else { /* "-" keeps the type in the column that it has for other events */
            put_text_line("%s  -  %s  name=%s  state=%s  rpc=%s", time, type, event->name,
                          event->state, event->rpc);
        }
    }
}

/* A reader that was cut off before the first cursor came cannot know what it missed: a reset. */
void watch_put_gap(void)
{
    command_put_json(json_pack("{s:s,s:n,s:s,s:o,s:n}", "type", "reset", "slice", "reason",
                               "connection lost before the first cursor", "vms", json_array(),
                               "cursor"));
}
