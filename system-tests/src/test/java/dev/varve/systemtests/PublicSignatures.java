package dev.varve.systemtests;

import java.io.IOException;
import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.jar.JarFile;
import java.util.regex.Pattern;

/**
 * What programs may use of classes: one line for each public class and member. Has no dependencies, so that it also
 * runs beside older classes.
 */
final class PublicSignatures {

    private static final Set<String> PACKAGES =
            Set.of("dev.varve.storage", "dev.varve.embedded", "dev.varve.client", "dev.varve.backup");

    /** A class of a package that is not exported to programs. */
    private static final Pattern INTERNAL = Pattern.compile("dev\\.varve\\.storage\\.[a-z]");

    private PublicSignatures() {}

    /** Prints the lines of all public classes in these jars, which stand on the class path as well. */
    public static void main(String[] jars) throws IOException, ClassNotFoundException {
        Set<String> lines = new TreeSet<>();
        for (String jar : jars) {
            try (JarFile file = new JarFile(jar)) {
                for (var entry : file.stream().toList()) {
                    String name = entry.getName().replace('/', '.');
                    if (name.endsWith(".class") && !name.contains("-info") && !name.startsWith("META-INF")) {
                        lines.addAll(of(Class.forName(name.substring(0, name.length() - ".class".length()))));
                    }
                }
            }
        }
        lines.forEach(System.out::println);
    }

    /** The lines of a class; none if programs cannot use it. */
    static List<String> of(Class<?> type) {
        List<String> lines = new ArrayList<>();
        if (!PACKAGES.contains(type.getPackageName()) || !isPublic(type)) {
            return lines;
        }
        lines.add(type.getName() + ": " + (type.isInterface() ? "interface" : "class") + parents(type));
        List<Member> members = new ArrayList<>(List.of(type.getDeclaredFields()));
        members.addAll(List.of(type.getDeclaredMethods()));
        members.addAll(List.of(type.getDeclaredConstructors()));
        for (Member member : members) {
            String text = text(member);
            boolean usable = (member.getModifiers() & (Modifier.PUBLIC | Modifier.PROTECTED)) != 0
                    && !member.isSynthetic()
                    && !INTERNAL.matcher(text).find();
            if (usable) {
                lines.add(type.getName() + ": " + text);
            }
        }
        return lines;
    }

    private static boolean isPublic(Class<?> type) {
        Class<?> outer = type.getEnclosingClass();
        return Modifier.isPublic(type.getModifiers()) && (outer == null || isPublic(outer));
    }

    private static String parents(Class<?> type) {
        Set<String> parents = new TreeSet<>();
        for (Class<?> each : type.getInterfaces()) {
            parents.add(each.getName());
        }
        if (type.getSuperclass() != null) {
            parents.add(type.getSuperclass().getName());
        }
        return " " + String.join(" ", parents);
    }

    /** True if a line names the parents of a class, and it still has them. There may be others between them. */
    static boolean hasParents(String line) {
        String[] words = line.split(" ", -1);
        if (!words[1].equals("class") && !words[1].equals("interface")) {
            return false;
        }
        try {
            Class<?> type = Class.forName(words[0].substring(0, words[0].length() - 1));
            for (int i = 2; i < words.length; i++) {
                if (!Class.forName(words[i]).isAssignableFrom(type)) {
                    return false;
                }
            }
            return type.isInterface() == words[1].equals("interface");
        } catch (ClassNotFoundException e) {
            return false;
        }
    }

    private static String text(Member member) {
        String text = switch (member) {
            case Field field -> field.toGenericString();
            case Method method -> method.toGenericString();
            case Constructor<?> constructor -> constructor.toGenericString();
            default -> throw new IllegalArgumentException(member.toString());
        };
        return text.replaceAll("\\b(final|synchronized|default|abstract|transient|volatile) ", "");
    }
}
