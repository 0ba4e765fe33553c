/* build_inputs - passes a program's variables to its build, and records which ones it got. */
#ifndef FLY_CLIENT_DEPLOY_PROGRAM_BUILD_INPUTS_H
#define FLY_CLIENT_DEPLOY_PROGRAM_BUILD_INPUTS_H

#include "client/deploy/prepare/deploy.h"

/* After deploy_plan_finish: adds the arguments that take a variable's value, and reports what the
 * build lacks. Calls command_usage if an argument names a secret. */
void build_inputs_take_arguments(struct deploy *d);
/* Once the program has all its variables: sets d->built, and changes `made_of` if the files must be
 * built again. `builds_files`: they are built only for a new release. */
void build_inputs_record(struct deploy *d, bool builds_files);

#endif
