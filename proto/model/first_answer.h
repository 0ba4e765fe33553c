/*
 * first_answer - which answers to GET / fail an app's first release.
 *
 * A first release has no previous one to be compared with, so the client states one of these values
 * as AppRollout.baseline.
 */
#ifndef FLY_PROTO_MODEL_FIRST_ANSWER_H
#define FLY_PROTO_MODEL_FIRST_ANSWER_H

enum first_answer {
    FIRST_ANSWER_UNTESTED = 0,     /* no host sends the request */
    FIRST_ANSWER_NO_ERROR = 500,   /* a server error fails the release */
    FIRST_ANSWER_KNOWN_HOST = 400, /* so does 400, with which this app rejects a host name */
};

#endif
