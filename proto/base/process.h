/*
 * process - starts another program, and waits for it. Shell.
 *
 *   const struct fly_process git = {
 *       .argv = argv, .files = {FLY_FILE_NULL(O_RDONLY), FLY_FILE_COPY(output)}};
 *   const int error = fly_process_start(&git, &pid);
 *
 * The child inherits whatever the description leaves at zero.
 */
#ifndef FLY_BASE_PROCESS_H
#define FLY_BASE_PROCESS_H

#include <stdbool.h>
#include <sys/types.h>

enum { FLY_PROCESS_FILES_MAX = 6 };

/* What one of the child's descriptors refers to. */
struct fly_process_file {
    bool copies;
    int fd;
    const char *path; /* relative to the child's directory; a new file gets the mode 0600 */
    int flags;
};

#define FLY_FILE_COPY(descriptor) ((struct fly_process_file){.copies = true, .fd = (descriptor)})
#define FLY_FILE_OPEN(name, how) ((struct fly_process_file){.path = (name), .flags = (how)})
#define FLY_FILE_NULL(how) FLY_FILE_OPEN("/dev/null", how)

enum fly_process_group { FLY_GROUP_INHERITED, FLY_GROUP_OWN, FLY_GROUP_OWN_SESSION };

enum fly_process_signals {
    FLY_SIGNALS_INHERITED,
    FLY_SIGNALS_UNBLOCKED,
    FLY_SIGNALS_RESET, /* none is blocked or ignored */
};

struct fly_process {
    const char *const *argv;
    const char *program; /* NULL: argv[0]. Without a slash, it is looked up in the caller's PATH. */
    char *const *environment;
    const char *directory;
    const int *directory_fd; /* instead of `directory` */
    /* Indexed by the child's descriptor, and applied in that order like a shell's redirections:
     * FLY_FILE_COPY(1) at index 2 is `2>&1`. */
    struct fly_process_file files[FLY_PROCESS_FILES_MAX];
    bool closes_others; /* all descriptors above stderr and above the last of `files` */
    enum fly_process_group group;
    enum fly_process_signals signals;
};

/* Returns 0, or an errno, in which case no child exists and `pid` is unchanged. */
int fly_process_start(const struct fly_process *process, pid_t *pid);
/* Returns the exit code, or -1 if a signal ended the child or its status is unavailable. */
int fly_process_wait(pid_t pid);

#endif
