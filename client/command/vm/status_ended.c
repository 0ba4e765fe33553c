#include "client/command/vm/status_ended.h"

#include <string.h>

#include "client/cli/print.h"
#include "client/cli/vm_end.h"
#include "client/lib/output/event_words.h"
#include "client/lib/output/shape.h"

/* Borrows the event's texts. */
static Fly__V1__Vm vm_of_event(const Fly__V1__Event *event)
{
    Fly__V1__Vm vm = FLY__V1__VM__INIT;

    vm.id = event->vm;
    vm.name = event->name;
    vm.region = event->region;
    vm.machine = event->machine;
    vm.cores = event->cores;
    vm.memory_bytes = event->memory_bytes;
    vm.reserved_millicores = event->reserved_millicores;
    vm.reserved_memory_bytes = event->reserved_memory_bytes;
    vm.state = FLY__V1__VM_STATE__VM_STATE_DESTROYED;
    vm.slice = event->slice;
    vm.seq = event->seq;
    vm.created_at_ms = event->started_at_ms;
    vm.destroyed_at_ms = event->time_ms;
    vm.subject = event->owner;
    vm.labels = event->labels;
    vm.reserved = event->reserved;
    vm.whole_machine = event->whole_machine;
    return vm;
}

static void put_json(const Fly__V1__Vm *vm, const Fly__V1__Event *event)
{
    json_t *object = shape_vm(vm);

    if (event->end_cause != FLY__V1__END_CAUSE__END_CAUSE_UNKNOWN) {
        (void)json_object_set_new(object, "end_cause",
                                  json_string(end_cause_name(event->end_cause)));
    }
    if (event->by[0] != '\0') {
        (void)json_object_set_new(object, "ended_by", shape_text(event->by));
    }
    if (event->end_reason[0] != '\0') {
        (void)json_object_set_new(object, "end_reason", shape_text(event->end_reason));
    }
    command_put_json(object);
}

bool status_show_ended(struct command *command, const char *id, const Fly__V1__Vm *known)
{
    struct vm_end end = {0};
    const bool is_wanted = known == NULL ? strlen(id) == VMID_DIGITS
                                         : known->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED &&
                                               known->workload.len == 0;
    const bool shows = is_wanted && vm_end_of_id(command, known != NULL ? known->id : id, &end) &&
                       (known != NULL || end.event->reserved);

    if (shows) {
        const Fly__V1__Vm vm = known != NULL ? *known : vm_of_event(end.event);
        char words[RPC_TEXT_SIZE];
        if (command->json) {
            put_json(&vm, end.event);
        } else {
            command_put_vm(command, &vm);
            /* With a reason, the VM itself has said who has ended it. */
            if (vm.end_reason[0] == '\0' && vm_end_words(end.event, words)[0] != '\0') {
                command_put_line("ended", words);
            }
        }
    }
    vm_end_fini(&end);
    return shows;
}
