<?php

// The clock of `queue:work --max-time`. Laravel's worker finds this hrtime() before that of PHP.

namespace Illuminate\Queue;

/** Returns the seconds by which the clock is ahead, after it has skipped the given ones. */
function skipSeconds(int $more = 0): int
{
    static $seconds = 0;
    return $seconds += $more;
}

function hrtime(bool $asNumber): int
{
    return \hrtime($asNumber) + skipSeconds() * 1_000_000_000;
}
