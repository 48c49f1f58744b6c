// A stack for signal handlers on every thread, so that the handler of a stack overflow can run.
#ifndef TIDEGATE_CSIGNALSTACKS_H
#define TIDEGATE_CSIGNALSTACKS_H

/// Gives a signal stack to the calling thread and to every thread that is started afterwards, also by Dispatch or another library.
/// These threads start with the signals of a fault unblocked, because a blocked one ends the process without its handler.
void tg_enable_signal_stacks(void);

#endif
