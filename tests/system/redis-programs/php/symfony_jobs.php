<?php

// Symfony Messenger, which keeps messages in a stream with a consumer group.

use Symfony\Component\Messenger\Bridge\Redis\Transport\RedisTransportFactory;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Exception\TransportException;
use Symfony\Component\Messenger\Handler\HandlersLocator;
use Symfony\Component\Messenger\MessageBus;
use Symfony\Component\Messenger\Middleware\HandleMessageMiddleware;
use Symfony\Component\Messenger\Stamp\DelayStamp;
use Symfony\Component\Messenger\Transport\Serialization\PhpSerializer;
use Symfony\Component\Messenger\Worker;

require 'Symfony/Component/Messenger/autoload.php';
require 'Symfony/Component/Messenger/Bridge/Redis/autoload.php';
require __DIR__ . '/scenario.php';

// This version has no Sentinel. Without a proxy, each new connection goes to any node.
$connect = function () {
    $port = ports()[array_rand(ports())];
    $options = ['auth' => secret()];
    return (new RedisTransportFactory())->createTransport("redis://127.0.0.1:$port", $options, new PhpSerializer());
};

// The library moves a delayed job to the stream with ZPOPMIN and then XADD. An error in either can lose the job.
ini_set('zend.exception_ignore_args', '0');
$crash = function (Throwable $e) {
    $calls = array_map(
        fn ($call) => $call['function'] === 'rawCommand' ? $call['args'][0] : $call['function'],
        array_slice($e->getTrace(), 0, 2)
    );
    if (in_array($calls, [['ZPOPMIN', 'get'], ['add', 'get']], true)) {
        say('dropped', getmypid());
    }
    fwrite(STDERR, "$e\n");
    exit(1);
};

if (works()) {
    set_exception_handler($crash);
    $transport = $connect();
    $handler = function (ArrayObject $job) use ($transport, $crash) {
        if ($job['number'] % 10 === 2 && !isset($job['retried'])) {
            try {
                $transport->send(new Envelope(new ArrayObject(['number' => $job['number'], 'retried' => true])));
            } catch (TransportException $e) {
                $crash($e); // As in Symfony's listener for retries. The worker would otherwise delete the job.
            }
            throw new RuntimeException('the first attempt fails');
        }
        say('done', $job['number']);
    };
    $bus = new MessageBus([new HandleMessageMiddleware(new HandlersLocator([ArrayObject::class => [$handler]]))]);
    (new Worker(['redis' => $transport], $bus))->run();
    exit;
}
$transport = null;
eachNumber(function ($number) use (&$transport, $connect) {
    [$used, $transport] = [$transport ?? $connect(), null];
    $used->send(new Envelope(new ArrayObject(['number' => $number]), $number % 10 === 1 ? [new DelayStamp(500)] : []));
    $transport = $used;
});
