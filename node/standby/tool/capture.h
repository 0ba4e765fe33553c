/*
 * capture - copies a mounted, tracked volume for volumes.sh. Its writers pause only while the
 * daemon begins a snapshot. The group's rounds wait until the copy is complete.
 */
#ifndef FLY_NODE_STANDBY_TOOL_CAPTURE_H
#define FLY_NODE_STANDBY_TOOL_CAPTURE_H

/* Writes the file `new` in the working directory, which is the volume's. `device` is its loop
 * device. After a failure the file system may still be frozen. */
_Noreturn void capture_run(const char *device);

#endif
