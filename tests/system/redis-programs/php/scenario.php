<?php

// What the PHP programs share; see trial.py.

function ports(): array
{
    return array_map('intval', explode(',', getenv('PORTS')));
}

function secret(): ?string
{
    return getenv('SECRET') ?: null;
}

function works(): bool
{
    return end($_SERVER['argv']) === 'work';
}

function say(string|int ...$words): void
{
    fwrite(STDOUT, implode(' ', $words) . "\n");
}

function eachNumber(callable $step): void
{
    say('ready');
    while (($line = fgets(STDIN)) !== false) {
        try {
            $step((int) $line);
            say('accepted', (int) $line);
        } catch (Exception $e) {
            fwrite(STDERR, "$e\n");
            say('refused', (int) $line);
            usleep(100_000);
        }
    }
    say('end');
}
