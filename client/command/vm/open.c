/* flyrpc open - the address of what runs in a VM, in a browser too if there is a screen. */
#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/apps/app_address.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/cli/vm_word.h"
#include "client/lib/output/shape.h"

int command_open_url(const struct command *command, char *url)
{
    char program[] = "xdg-open";
    char *const arguments[] = {program, url, NULL};
    posix_spawnattr_t attributes;
    sigset_t defaults;

    (void)sigemptyset(&defaults);
    (void)sigaddset(&defaults, SIGPIPE); /* program.h: only we are told of it in another way */
    (void)sigaddset(&defaults, SIGXFSZ);
    (void)posix_spawnattr_init(&attributes);
    (void)posix_spawnattr_setsigdefault(&attributes, &defaults);
    (void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF);
    int wrong = posix_spawnp(NULL, program, NULL, &attributes, arguments, environ);
    (void)posix_spawnattr_destroy(&attributes);

    if (wrong != 0) {
        command_say(command, "xdg-open: %s: open the address in a browser", strerror(wrong));
        return EXIT_ERROR;
    }
    return EXIT_DONE;
}

static bool has_screen(void)
{
    return getenv("DISPLAY") != NULL || getenv("WAYLAND_DISPLAY") != NULL;
}

static int show(struct command *command, const Fly__V1__Vm *vm)
{
    char url[ADDRESS_URL_SIZE];
    char stable[APP_ADDRESS_SIZE] = "";
    char words[SHAPE_VM_WORDS_SIZE];
    const struct running running = running_of_vm(vm);

    if (!running_url(vm, url)) {
        shape_vm_words(&running, words);
        command_say(command, "VM %s has no address: %s", vm->id,
                    running.want == FLY__V1__VM_WANT__VM_WANT_NONE ? "the VM runs no program"
                                                                   : words);
        if (running.want != FLY__V1__VM_WANT__VM_WANT_NONE && vm->port == 0 &&
            vm->state == FLY__V1__VM_STATE__VM_STATE_STARTED) {
            command_say(command, "hint: the VM is private or has no port; use `flyrpc exec`");
        }
        return EXIT_ERROR;
    }
    const char *place = command_place(command, vm);
    if (place == NULL) {
        app_address_of_vm(command, vm, stable);
        place = strncmp(stable, "http", strlen("http")) == 0 && strcmp(stable, url) != 0 ? stable
                                                                                         : NULL;
    }
    if (!command->json && strncmp(stable, "tcp:", strlen("tcp:")) == 0) {
        (void)puts(stable); /* not for a browser */
        return EXIT_DONE;
    }
    if (command->json) {
        command_put_json(json_pack("{s:s,s:s?}", "url", url, "name_url", place));
    } else {
        (void)puts(place != NULL ? place : url);
    }
    if (vm->url_lack[0] != '\0') {
        command_say(command, "the VM is not reachable by name: %s", vm->url_lack);
    }
    if (place != NULL) {
        (void)fly_copy_string(url, sizeof url, place);
    }
    return has_screen() ? command_open_url(command, url) : EXIT_DONE;
}

COMMAND_MAIN(command_open)
{
    return command_about_vm(argc, argv,
                            &(struct command_about){
                                .name = "flyrpc open",
                                .doc =
                                    "Shows the URL of an app, or of the program in a VM.\v"
                                    "If a display is available, also opens the URL with xdg-open.",
                                .show = show,
                            });
}
