/*
 * app_word - commands whose first argument names an app or a VM, and that can choose a process.
 */
#ifndef FLY_CLIENT_COMMAND_VM_APP_WORD_H
#define FLY_CLIENT_COMMAND_VM_APP_WORD_H

#include "client/apps/app_calls.h"

/* Reads the record of the app that the first argument names, even if the app no longer exists.
 * False: there is no record to read, so the argument is for command_vm_word. Exits if no edge
 * answers. */
bool app_word_read(struct command *command, struct app_view *view);

/* The name of the main process; "" if the app does not exist. */
const char *app_word_main_process(const Fly__V1__App *app);

/* The running replica of `process` (NULL: the main one) that suits `exec` best: a healthy one, of
 * the current release. NULL: none is running. */
const Fly__V1__Vm *app_word_best_replica(const Fly__V1__AppStatus *status, const char *process);

#endif
