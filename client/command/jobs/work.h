/*
 * work - what the subcommands of `flyrpc work` share: one call, and how jobs are shown.
 */
#ifndef FLY_CLIENT_COMMAND_JOBS_WORK_H
#define FLY_CLIENT_COMMAND_JOBS_WORK_H

#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/lib/output/shape_work.h"
#include "fly/v1/work.pb-c.h"

enum { WORK_DATA_MAX = 1000000, WORK_WAIT_MS = 30000 };

/* Asks for one thing; the reply is *reply's. FLY_OK, or the exit code is in *code after the failure
 * was shown. Waits as long as the request does. */
enum fly_status work_call(struct command *command, const Fly__V1__WorkRequest *request,
                          struct rpc_reply *reply, int *code);
/* The job of a reply; NULL: there is none. */
const Fly__V1__WorkJob *work_job_of(const struct rpc_reply *reply);
/* Waits for the job's end and shows its result: what it printed, or on stderr why it failed. */
int work_await(struct command *command, const char *id, int64_t time_ms);
/* Reads all of a file, at most so many bytes; usage error when there is more. */
uint8_t *work_read_file(int fd, size_t max, size_t *size);

/* Slices that could not be asked are named on stderr, and the exit code tells. */
int work_say_missing(const struct command *command, const Fly__V1__WorkReply *told);
/* The milliseconds of an option's value, or a usage error. */
int64_t work_duration(const char *name, const char *value);

/* flyrpc work */

command_main work_put;
command_main work_cron;
command_main work_run;
command_main work_list;
command_main work_dead;
command_main work_stats;
command_main work_workers;
command_main work_set;

#endif
