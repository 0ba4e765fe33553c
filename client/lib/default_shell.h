/* default_shell - what `flyrpc exec` and the dashboard's terminal start in a VM. */
#ifndef FLY_CLIENT_DEFAULT_SHELL_H
#define FLY_CLIENT_DEFAULT_SHELL_H

#define DEFAULT_SHELL_WORDS "sh", "-c", "exec \"$(command -v bash || echo sh)\""

#endif
