/* thread - starts a thread that leaves all signals to the main thread. Shell. */
#ifndef FLY_NODE_NET_LAN_THREAD_H
#define FLY_NODE_NET_LAN_THREAD_H

#include <pthread.h>
#include <signal.h>

#include "proto/base/check.h"

static inline pthread_t thread_start(void *(*run)(void *), void *user)
{
    sigset_t all;
    sigset_t old;
    pthread_t thread;

    (void)sigfillset(&all);
    FLY_CHECK(pthread_sigmask(SIG_BLOCK, &all, &old) == 0);
    FLY_CHECK(pthread_create(&thread, NULL, run, user) == 0);
    FLY_CHECK(pthread_sigmask(SIG_SETMASK, &old, NULL) == 0);
    return thread;
}

#endif
