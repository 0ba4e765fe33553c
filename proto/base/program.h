/*
 * program - what a process owes its caller: descriptors 0 to 2 that are the caller's or nobody's,
 * and an exit code that is not 0 when what it printed was lost. Shell; stdout is one thread's.
 *
 *   int main(int argc, char **argv)
 *   {
 *       fly_program_begin("flynode");
 *       ...                            prints, returns from main or calls exit
 *   }
 *
 * What other Unix programs do is done here too: output that cannot be written is an error with
 * words; a reader of a pipe who has had enough ends the program by SIGPIPE, without any.
 */
#ifndef FLY_BASE_PROGRAM_H
#define FLY_BASE_PROGRAM_H

#include <stdbool.h>

/* The first thing in main: whatever is opened before could become a standard descriptor that is
 * closed, and be written to. A closed one is open afterwards, and refuses to be read or written.
 * `name` (borrowed) begins the lines on stderr. */
void fly_program_begin(const char *name);
/* Whether the caller has started this process with the signal ignored. It knows only those that a
 * program changes at its start: SIGINT, SIGTERM, SIGPIPE and SIGXFSZ, and SIGCHLD. */
bool fly_program_was_ignored(int number);
/* Notes what was changed, with the name by which it can be found again. It is said on stderr if the
 * output is lost: who sees only an error would do it a second time. The last note counts. */
__attribute__((format(printf, 1, 2))) void fly_program_did(const char *format, ...);

/* A line on stderr. What stands in it may be anybody's: no control character reaches a terminal. */
__attribute__((format(printf, 1, 2))) void fly_program_say(const char *format, ...);

/* For those who print as things happen. Writes what was printed; false: it was not taken. */
bool fly_program_flush(void);
/* Nobody reads the pipe any more, and whoever would wait for the next thing to print can end. */
bool fly_program_unread(void);

/* Closes stdout. `code`, or 1 instead of 0 when not all was taken, after that was said. Runs by
 * itself when the process exits; by hand, before something that takes its time. */
int fly_program_end(int code);

/* Tells the service manager that started this process how it is, such as "READY=1\nSTATUS=serving"
 * (sd_notify(3)); the protocol is one datagram, so libsystemd is not needed. Without a manager
 * nothing happens. False: it has not taken it yet, and is not waited for. */
bool fly_program_notify(const char *text);

#endif
