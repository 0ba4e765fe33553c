#include "client/command/vm/launch_many.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/cli/booking_list.h"
#include "client/cli/print.h"
#include "client/cli/vm_table.h"
#include "client/lib/output/shape.h"
#include "client/workload/launch_wait.h"
#include "proto/base/check.h"
#include "proto/model/key.h"

static void put_json(const struct launching_result *result, const Fly__V1__Vm *const *vms)
{
    const Fly__V1__LaunchManyReply *many = result->many;
    json_t *array = json_array();

    for (size_t i = 0; i < many->n_vms; i++) {
        FLY_CHECK(json_array_append_new(array, shape_vm(vms[i])) == 0);
    }
    command_put_json(json_pack("{s:o,s:o,s:I,s:i,s:b}", "vms", array, "lack",
                               many->lack[0] != '\0' ? shape_text(many->lack) : json_null(),
                               "elapsed_ms", (json_int_t)result->elapsed_ms, "tries",
                               (int)result->tries, "replayed", (int)many->replayed));
}

int launch_many_put(struct command *command, const struct launch_input *input,
                    const struct launching_result *result)
{
    const Fly__V1__LaunchManyReply *many = result->many;
    struct launch_wait *waits = calloc(many->n_vms, sizeof *waits);
    const Fly__V1__Vm **vms = calloc(many->n_vms, sizeof(const Fly__V1__Vm *));
    char key[FLY_KEY_TEXT_SIZE];
    size_t gone = 0;
    int code = EXIT_DONE;

    FLY_CHECK(waits != NULL && vms != NULL);
    key_format(&result->key, key);
    command_did(command, "%zu VMs were launched with key %s", many->n_vms, key);
    for (size_t i = 0; i < many->n_vms; i++) {
        launch_wait_init(&waits[i], command, many->vms[i]);
        if (input->wait && input->program.given) {
            launch_wait(&waits[i], command, result->elapsed_ms);
        }
        vms[i] = waits[i].vm;
        gone += vms[i]->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED;
    }
    if (command->json) {
        put_json(result, vms);
    } else {
        table_finish(
            (input->starts_ms != 0 && gone == 0 ? booking_table : vm_table)(vms, many->n_vms),
            stdout);
    }
    for (size_t i = 0; i < many->n_vms; i++) {
        int ended = launch_wait_end(&waits[i], command);
        code = code == EXIT_DONE ? ended : code;
    }
    if (many->lack[0] != '\0') {
        command_say(command, "%zu of %u VMs: %s", many->n_vms, input->count, many->lack);
    }
    if (gone == many->n_vms && code == EXIT_DONE) { /* never 0 without a VM */
        command_say(command, "this key's VMs were destroyed: launch again with a fresh key");
        code = EXIT_ERROR;
    }
    free(waits);
    free(vms);
    return code;
}
