/*
 * capture - copies a mounted, tracked volume for volumes.sh. Its writers pause only while the
 * daemon begins a snapshot. The group's rounds wait until the copy is complete.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_TOOL_CAPTURE_H
#define FLY_NODE_RUNTIME_STANDBY_TOOL_CAPTURE_H

/* Writes the file `new` in the working directory, which is the volume's. `device` is its loop
 * device. After a failure the file system may still be frozen. */
_Noreturn void capture_run(const char *device);
/* Serves commands of the form "VERB VOLUME" for the group of the working directory's volume, and
 * answers each with a line. No round begins before the input ends.
 *
 *   stamp    answers a text that stays the same only while nothing writes to the volume
 *   take     takes a snapshot of the whole group, once
 *   copy     writes the volume's file `new` from the snapshot */
_Noreturn void capture_serve(void);

#endif
