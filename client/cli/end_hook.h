/* end_hook - a command's last step, which also runs if a failure ends the process early. */
#ifndef FLY_CLIENT_CLI_END_HOOK_H
#define FLY_CLIENT_CLI_END_HOOK_H

/* command_end calls `hook` once with the exit code, before it closes the session. */
void end_hook_set(void (*hook)(void *user, int code), void *user);
void end_hook_run(int code);

#endif
