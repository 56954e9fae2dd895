import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.springframework.context.ApplicationListener;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.session.FindByIndexNameSessionRepository;
import org.springframework.session.data.redis.RedisIndexedSessionRepository;
import org.springframework.session.data.redis.config.annotation.web.http.EnableRedisIndexedHttpSession;
import org.springframework.session.events.SessionDestroyedEvent;

/** Spring Session with its index: logins survive, and events tell of sessions that are deleted or expire. */
final class SpringSessions {

    private static final int EVENT_SECONDS = 90;

    @Configuration(proxyBeanMethods = false)
    @EnableRedisIndexedHttpSession
    static class Sessions {}

    private static LettuceConnectionFactory connections() {
        Set<String> addresses = Steps.PORTS.stream().map(port -> "127.0.0.1:" + port).collect(Collectors.toSet());
        if (Steps.HAS_SENTINELS) {
            var sentinels = new RedisSentinelConfiguration("varve", addresses);
            sentinels.setPassword(Steps.SECRET);
            sentinels.setSentinelPassword(Steps.SECRET);
            return new LettuceConnectionFactory(sentinels);
        }
        var server = new RedisStandaloneConfiguration("127.0.0.1", Integer.parseInt(Steps.PORTS.getFirst()));
        server.setPassword(Steps.SECRET);
        return new LettuceConnectionFactory(server);
    }

    public static void main(String[] arguments) throws Exception {
        Set<String> ended = ConcurrentHashMap.newKeySet();
        var context = new AnnotationConfigApplicationContext();
        context.registerBean(LettuceConnectionFactory.class, SpringSessions::connections);
        context.register(Sessions.class);
        context.addApplicationListener((ApplicationListener<?>) event -> {
            if (event instanceof SessionDestroyedEvent destroyed) {
                ended.add(destroyed.getSessionId());
            }
        });
        context.refresh();
        var sessions = context.getBean(RedisIndexedSessionRepository.class);

        Map<Integer, String> logins = new HashMap<>();
        Steps.eachNumber(number -> logins.put(number, logIn(sessions, number, Duration.ofHours(1))));
        logins.forEach((number, id) -> {
            var session = sessions.findById(id);
            Steps.expect("the cart of " + number, session == null ? null : session.getAttribute("cart"), number);
        });

        String expires = logIn(sessions, -1, Duration.ofSeconds(2));
        String deleted = logIn(sessions, -2, Duration.ofHours(1));
        sessions.deleteById(deleted);
        for (int i = 0; i < 10 * EVENT_SECONDS && !ended.containsAll(Set.of(expires, deleted)); i++) {
            Thread.sleep(100);
        }
        Steps.expect("an event for the expired session", ended.contains(expires), true);
        Steps.expect("an event for the deleted session", ended.contains(deleted), true);
        System.out.println("end");
    }

    private static String logIn(RedisIndexedSessionRepository sessions, int number, Duration life) {
        var session = sessions.createSession();
        session.setMaxInactiveInterval(life);
        session.setAttribute(FindByIndexNameSessionRepository.PRINCIPAL_NAME_INDEX_NAME, "user" + number);
        session.setAttribute("cart", number);
        sessions.save(session);
        if (number > 0) {
            session.changeSessionId(); // As after a login.
            sessions.save(session);
            Steps.expect("the user's sessions", sessions.findByPrincipalName("user" + number).keySet(), Set.of(session.getId()));
        }
        return session.getId();
    }
}
