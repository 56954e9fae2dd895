<?php

// Symfony Cache invalidates a tag of many items; see `grown`.

use Symfony\Component\Cache\Adapter\RedisTagAwareAdapter;

require 'Psr/Log/autoload.php';
require 'Symfony/Component/Cache/autoload.php';
require __DIR__ . '/scenario.php';

$size = (int) end($argv);
$redis = RedisTagAwareAdapter::createConnection('redis://127.0.0.1:' . ports()[0]);
$cache = new RedisTagAwareAdapter($redis, 'shop');
// The library reports most errors only to its logger.
$cache->setLogger(new class extends Psr\Log\AbstractLogger {
    public function log($level, $message, array $context = []): void
    {
        say('wrong', $message);
    }
});

$expect = function (string $what, int|bool $found, int|bool $wanted) {
    if ($found !== $wanted) {
        say('wrong', "$what: " . json_encode($found) . ', not ' . json_encode($wanted));
    }
};
$batches = function (string $tag, int $count) use ($cache) {
    foreach (array_chunk(range(1, $count), 1000) as $numbers) {
        yield $cache->getItems(array_map(fn ($number) => "$tag.$number", $numbers));
    }
};
$save = function (string $tag, int $count) use ($cache, $batches, $expect) {
    foreach ($batches($tag, $count) as $items) {
        foreach ($items as $key => $item) {
            $cache->saveDeferred($item->set("the page $key")->tag($tag));
        }
        $expect('commit', $cache->commit(), true);
    }
};
$hits = function (string $tag, int $count) use ($batches) {
    $found = 0;
    foreach ($batches($tag, $count) as $items) {
        foreach ($items as $key => $item) {
            $found += (int) ($item->get() === "the page $key");
        }
    }
    return $found;
};

$save('products', $size);
$save('articles', 10);
$expect('the cached items', $hits('products', $size), $size);

$begun = hrtime(true);
$expect('invalidateTags', $cache->invalidateTags(['products']), true);
say('took', (string) ((hrtime(true) - $begun) / 1e9), 'invalidateTags');

$expect('the old items', $hits('products', $size), 0);
$expect('the items of another tag', $hits('articles', 10), 10);
$expect('the keys of the tag and its items', count($redis->keys('*products*')), 0);
say('end');
