/*
 * processes - the programs that a deploy runs beside the main process: the app's other
 * processes, and its release command. They share the main process's files unless they name an
 * image.
 */
#ifndef FLY_CLIENT_DEPLOY_PROGRAM_PROCESSES_H
#define FLY_CLIENT_DEPLOY_PROGRAM_PROCESSES_H

#include "client/deploy/deploy_target.h"
#include "client/deploy/plan/deploy_plan.h"

/* After deploy_plan_finish: sets the name, count and size of each process. What neither an option
 * nor a file gives stays as it is in the live release. Returns an exit code. */
int deploy_processes_plan(struct deploy_target *t, struct deploy_plan *plan);
/* Packs the programs of all processes, and builds their images. May call command_usage. */
void deploy_processes_pack(struct deploy_target *t, struct deploy_plan *plan);
/* For a plan, instead: gives each process what the files say without an image or an archive. */
void deploy_processes_outline(struct deploy_target *t, struct deploy_plan *plan);
/* Completes such a process. `user` is the plan. */
deploy_outline deploy_processes_complete;
/* Adds the release command, once the main process has all its variables. */
void deploy_processes_add_release_command(struct deploy_target *t, const struct deploy_plan *plan);
/* Writes the start scripts again, after t->installs has changed. */
void deploy_processes_write_scripts(struct deploy_target *t, const struct deploy_plan *plan);

#endif
