<?php

// Laravel's queue: through phpredis, which is its default. Only --via sentinel uses Predis, as the guide sets it up.

use Illuminate\Contracts\Debug\ExceptionHandler;
use Illuminate\Events\Dispatcher;
use Illuminate\Queue\Capsule\Manager;
use Illuminate\Queue\Worker;
use Illuminate\Queue\WorkerOptions;
use Illuminate\Redis\RedisManager;
use Predis\Connection\Factory;

require 'Illuminate/autoload.php';
require 'Predis/autoload.php';
require __DIR__ . '/scenario.php';

// Predis before 2.0.3 drops the password from the address of a sentinel, but takes a connection as it is.
$sentinel = fn ($port) => secret()
    ? (new Factory())->create("tcp://127.0.0.1:$port?password=" . secret())
    : "tcp://127.0.0.1:$port";

$capsule = new Manager();
$container = $capsule->getContainer();
$container->instance('redis', count(ports()) === 1
    ? new RedisManager($container, 'phpredis', ['default' => [
        'host' => '127.0.0.1', 'port' => ports()[0], 'password' => secret(),
    ]])
    : new RedisManager($container, 'predis', ['default' => [
        ...array_map($sentinel, ports()),
        'options' => ['replication' => 'sentinel', 'service' => 'varve', 'parameters' => ['password' => secret()]],
    ]]));
if (count(ports()) > 1 && !secret()) {
    // Predis never returns to a sentinel that has failed, unless it renews its list. The new list has no secrets.
    $container['redis']->connection()->client()->getConnection()->setUpdateSentinels(true);
}
$container->instance('number', new class {
    public function fire($job, array $data): void
    {
        if ($data['number'] % 10 === 2 && $job->attempts() === 1) {
            throw new RuntimeException('the first attempt fails');
        }
        say('done', $data['number']);
        $job->delete();
    }
});
$capsule->addConnection(['driver' => 'redis', 'connection' => 'default', 'queue' => 'default', 'retry_after' => 90]);

if (works()) {
    $errors = new class implements ExceptionHandler {
        public function report(Throwable $e)
        {
            fwrite(STDERR, $e->getMessage() . "\n");
        }

        public function shouldReport(Throwable $e)
        {
            return true;
        }

        public function render($request, Throwable $e)
        {
        }

        public function renderForConsole($output, Throwable $e)
        {
        }
    };
    $worker = new Worker($capsule->getQueueManager(), new Dispatcher($container), $errors, fn () => false);
    exit($worker->daemon('default', 'default', new WorkerOptions(maxTries: 5)));
}
$queue = $capsule->getConnection();
eachNumber(fn ($number) => $number % 10 === 1
    ? $queue->later(1, 'number', ['number' => $number])
    : $queue->push('number', ['number' => $number]));
