#include "client/command/reserve/reserved_text.h"

#include <string.h>

#include "client/cli/print.h"
#include "client/lib/moment/moment_text.h"
#include "client/lib/output/text.h"
#include "proto/auth/token_chain.h"
#include "proto/base/append.h"

static bool is_callers(const struct command *command, const Fly__V1__Vm *vm)
{
    struct token_claims claims;

    return !token_claims_peek(command->settings.token, &claims) ||
           strcmp(claims.subject, vm->subject) == 0;
}

static void put_clean(FILE *out, const char *line)
{
    char clean[RPC_TEXT_SIZE];

    text_clean(line, clean, sizeof clean);
    (void)fprintf(out, "%s\n", clean);
}

static void put_booking(FILE *out, const struct command *command, const Fly__V1__Vm *vm)
{
    const int64_t now_ms = session_wall_ms(&command->session);
    char line[RPC_TEXT_SIZE];
    char start[MOMENT_TEXT_SIZE];
    char end[MOMENT_TEXT_SIZE];

    (void)snprintf(line, sizeof line,
                   "%.63s is booked for %.63s from %s until %s. Its id is %.16s.", vm->machine,
                   is_callers(command, vm) ? "you" : vm->subject,
                   moment_text(vm->starts_at_ms, now_ms, MOMENT_FULL, start),
                   moment_text(vm->ends_at_ms, now_ms, MOMENT_FULL, end), vm->id);
    put_clean(out, line);
}

void reserved_put(FILE *out, const struct command *command, const Fly__V1__Vm *vm)
{
    const int64_t end_ms = vm->held ? vm->limit_at_ms : vm->ends_at_ms;
    char line[RPC_TEXT_SIZE] = "";
    char text[COMMAND_SIZE_TEXT];
    size_t size = 0;

    if (vm->state == FLY__V1__VM_STATE__VM_STATE_BOOKED) {
        put_booking(out, command, vm);
        return;
    }
    fly_text_append(line, sizeof line, &size, "%s%.63s", vm->whole_machine ? "" : "A share of ",
                    vm->machine);
    if (vm->machine_address[0] != '\0') {
        fly_text_append(line, sizeof line, &size, " (%.128s)", vm->machine_address);
    }
    if (is_callers(command, vm)) {
        fly_text_append(line, sizeof line, &size, " is yours");
    } else {
        fly_text_append(line, sizeof line, &size, " is reserved for %.63s", vm->subject);
    }
    if (vm->held) {
        fly_text_append(line, sizeof line, &size, " while the command runs%s",
                        end_ms != 0 ? ", at most" : "");
    }
    if (end_ms != 0) {
        char end[MOMENT_TEXT_SIZE];
        fly_text_append(line, sizeof line, &size, " until %s",
                        moment_text(end_ms + MOMENT_DRIFT_MS, session_wall_ms(&command->session),
                                    MOMENT_DOWN, end));
    } else if (!vm->held) {
        fly_text_append(line, sizeof line, &size, " until you destroy the reservation");
    }
    fly_text_append(line, sizeof line, &size, ". Its id is %.16s.", vm->id);
    put_clean(out, line);
    if (vm->fixed_end && vm->former_end_at_ms == 0) {
        put_clean(out,
                  vm->continues[0] != '\0'
                      ? "It was handed over past a waiter in the line, so it cannot be extended."
                      : "It has passed a waiter in the line, so it cannot be extended.");
    }
    if (vm->devices[0] != '\0') {
        (void)snprintf(line, sizeof line, "The numbers of its devices are %.256s.", vm->devices);
        put_clean(out, line);
    } else if (!vm->whole_machine) {
        command_size_text(vm->cores, vm->memory_bytes, RESERVATION_OF(vm), text);
        (void)fprintf(out, "Its size is %s.\n", text);
    }
}
