#include "node/slice/out_of_memory.h"

#include <errno.h>
#include <sysexits.h>
#include <unistd.h>

#include "proto/base/check_prefix.h"
#include "proto/base/log.h"

/* Whatever the node has acknowledged is on disk, so it may end as abruptly as in a crash. */
static void end_if_out_of_memory(const char *file, int line, const char *what)
{
    if (errno == ENOMEM) {
        fly_log_error("node.out_of_memory",
                      F_STR("error", "the system refused memory, and then a check failed"),
                      F_STR("hint", OUT_OF_MEMORY_HINT), F_STR("check", what), F_STR("file", file),
                      F_I64("line", line));
        _exit(EX_OSERR);
    }
}

void out_of_memory_catch(void)
{
    fly_check_set_handler(end_if_out_of_memory);
}

void out_of_memory_forget(void)
{
    errno = 0;
}
