#include "node/platform/runtime/keeper/oci/stop_signal.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { STARTING_MS = 10000, AGAIN_MS = 100, PATH_SIZE = 64, LINE_SIZE = 256 };

static long of_image(const char *env_file)
{
    static const char name[] = "FLYLIGHT_STOP_SIGNAL=";
    FILE *file = env_file != NULL ? fopen(env_file, "re") : NULL;
    char *variable = NULL;
    size_t size = 0;
    long number = 0;

    if (file == NULL) {
        return 0;
    }
    while (getdelim(&variable, &size, '\0', file) > 0) {
        if (strncmp(variable, name, strlen(name)) == 0) {
            number = strtol(variable + strlen(name), NULL, 10);
        }
    }
    free(variable);
    (void)fclose(file);
    return number;
}

/* The user's choice, else the image's, else SIGTERM, as flyinit decides for other programs. */
static int stop_signal_of(const struct vm *vm)
{
    const char *chosen = json_string_value(json_object_get(vm->env, "FLY_STOP_SIGNAL"));
    const long number = chosen != NULL ? strtol(chosen, NULL, 10) : of_image(vm->env_file);

    return number > 0 && number < NSIG ? (int)number : SIGTERM;
}

/* The inode of the process's executable; 0: the process has no handler for the signal. */
static ino_t find_receiver(pid_t pid, int number)
{
    static const char key[] = "SigCgt:";
    char path[PATH_SIZE];
    char line[LINE_SIZE];
    unsigned long long caught = 0;
    struct stat program;

    (void)snprintf(path, sizeof path, "/proc/%d/exe", (int)pid);
    if (stat(path, &program) != 0) {
        return 0;
    }
    (void)snprintf(path, sizeof path, "/proc/%d/status", (int)pid);
    FILE *status = fopen(path, "re");
    if (status == NULL) {
        return 0;
    }
    while (fgets(line, sizeof line, status) != NULL) {
        if (strncmp(line, key, strlen(key)) == 0) {
            caught = strtoull(line + strlen(key), NULL, 16);
        }
    }
    (void)fclose(status);
    return (caught & (1ULL << (number - 1))) != 0 ? program.st_ino : 0;
}

static void on_again(struct loop_timer *timer)
{
    struct stop_signal *s = FLY_CONTAINER(timer, struct stop_signal, again);

    if (s->first->pid == 0) {
        return;
    }
    const ino_t receiver = find_receiver(s->first->pid, s->number);
    if (receiver != 0 && receiver != s->receiver) {
        s->receiver = receiver;
        (void)kill(s->first->pid, s->number);
    }
    loop_set(s->loop, timer, AGAIN_MS);
}

void stop_signal_reset(struct stop_signal *s, struct loop *loop, const struct child *first)
{
    loop_unset(&s->again);
    *s = (struct stop_signal){
        .loop = loop, .first = first, .began_ms = fly_clock_boot_ms(), .again.due = on_again};
}

void stop_signal_send(struct stop_signal *s, const struct vm *vm, int number)
{
    const bool stops_itself = number == SIGTERM && vm->container.pid1;

    loop_unset(&s->again);
    s->number = stops_itself ? stop_signal_of(vm) : number;
    if (stops_itself && fly_clock_boot_ms() - s->began_ms < STARTING_MS) {
        s->receiver = find_receiver(s->first->pid, s->number);
        loop_set(s->loop, &s->again, AGAIN_MS);
    }
    (void)kill(s->first->pid, s->number);
}
