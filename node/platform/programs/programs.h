/* programs - the calls that start a program in a VM, and that reach it through its keeper. */
#ifndef FLY_NODE_PROGRAMS_PROGRAMS_H
#define FLY_NODE_PROGRAMS_PROGRAMS_H

#include "node/platform/platform_base/handler.h"
#include "node/vms/vm.h"

front_handler front_run;

void front_logs_stop(struct front *f);
/* Whether this VM of the slice here has a log, and a program that may run; else `error` says why.
 */
bool front_runs_program(const struct front *f, uint64_t vm, struct fly_error *error);
/* Reads or deletes the retained log of a destroyed replica, if `user` may. `done` gets the front as
 * its user. OUT_OF_RANGE: the question waits for more, but the log is complete. */
void front_retained_read(struct front *f, const struct gate_peer *user,
                         const struct log_question *question, log_page_done *done,
                         uint64_t context);
/* The same for a stopped VM. Its keeper is asked first, but a reboot of the host ends the keeper.
 */
void front_stopped_read(struct front *f, const struct gate_peer *user,
                        const struct log_question *question, log_page_done *done, uint64_t context);
/* Asks the keeper of a VM of the slice here; `done` finds the call by its ticket in `served`. Else
 * refused here. */
void front_ask_keeper(struct front *f, const struct front_request *in,
                      const struct log_question *question, log_page_done *done);

#endif
