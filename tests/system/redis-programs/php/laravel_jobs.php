<?php

// Laravel's queue: with its defaults, phpredis and a cache in files; or by Sentinel, with Predis and a cache in Redis.
// The sender connects again for each job, as a web request does.

use Illuminate\Cache\FileStore;
use Illuminate\Cache\RedisStore;
use Illuminate\Cache\Repository;
use Illuminate\Contracts\Debug\ExceptionHandler;
use Illuminate\Filesystem\Filesystem;
use Illuminate\Foundation\Application;
use Illuminate\Queue\Capsule\Manager;
use Illuminate\Queue\Console\WorkCommand;
use Illuminate\Queue\Worker;
use Illuminate\Redis\RedisManager;
use Predis\Connection\Factory;
use Symfony\Component\Console\Input\StringInput;
use Symfony\Component\Console\Output\NullOutput;

require 'Illuminate/autoload.php';
require 'Predis/autoload.php';
require __DIR__ . '/scenario.php';

// Predis before 2.0.3 drops the password from the address of a sentinel, but takes a connection as it is.
$sentinel = fn ($port) => secret()
    ? (new Factory())->create("tcp://127.0.0.1:$port?password=" . secret())
    : "tcp://127.0.0.1:$port";

$boot = function () use ($sentinel): Manager {
    $capsule = new Manager(new Application(getcwd()));
    $container = $capsule->getContainer();
    $container->instance('redis', count(ports()) === 1
        ? new RedisManager($container, 'phpredis', ['default' => [
            'host' => '127.0.0.1', 'port' => ports()[0], 'password' => secret(),
        ]])
        : new RedisManager($container, 'predis', ['default' => [
            ...array_map($sentinel, ports()),
            'options' => ['replication' => 'sentinel', 'service' => 'varve', 'parameters' => ['password' => secret()]],
        ]]));
    $capsule->addConnection([
        'driver' => 'redis', 'connection' => 'default', 'queue' => 'default', 'retry_after' => 90,
    ]);
    return $capsule;
};

if (!works()) {
    eachNumber(function ($number) use ($boot) {
        gc_collect_cycles(); // Closes the connections of the previous request.
        $queue = $boot()->getConnection();
        $number % 10 === 1
            ? $queue->later(1, 'number', ['number' => $number])
            : $queue->push('number', ['number' => $number]);
    });
    exit;
}

$capsule = $boot();
$app = $capsule->getContainer();
$app->instance('number', new class {
    public function fire($job, array $data): void
    {
        if ($data['number'] % 10 === 2 && $job->attempts() === 1) {
            throw new RuntimeException('the first attempt fails');
        }
        say('done', $data['number']);
        $job->delete();
    }
});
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
$worker = new Worker($capsule->getQueueManager(), $app['events'], $errors, fn () => false);
// The worker exits when it cannot read the cache, as after Predis has dropped all sentinels.
$cache = count(ports()) === 1 ? new FileStore(new Filesystem(), 'laravel-cache') : new RedisStore($app['redis']);
$command = new WorkCommand($worker, new Repository($cache));
$command->setLaravel($app);
exit($command->run(new StringInput('default --sleep=3 --tries=3'), new NullOutput()));
