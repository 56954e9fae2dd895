package dev.varve.lua;

import java.util.ArrayList;
import java.util.List;

/** Parses statements by recursive descent, and builds their nodes in the same pass. */
final class StatementParser {

    private static final Expression[] NO_VALUES = {};

    private final Lexer lexer;
    private final Scopes scopes;
    private final ExpressionParser expressions;

    StatementParser(Lexer lexer, Globals globals) {
        this.lexer = lexer;
        this.scopes = new Scopes(lexer, globals);
        this.expressions = new ExpressionParser(lexer, scopes, this::statements);
    }

    /** Parses the whole text. */
    Prototype chunk() {
        lexer.advance();
        Statement body = statements();
        lexer.require(Token.EOF);
        return scopes.endFunction(body);
    }

    private Statement block() {
        int firstSlot = scopes.nextSlot();
        Statement block = statements();
        scopes.endBlock(firstSlot);
        return block;
    }

    /** Parses statements up to the end of a block. Their variables stay visible. */
    private Statement statements() {
        lexer.enter();
        List<Statement> list = new ArrayList<>();
        boolean last = false;
        while (!last && !isAtEndOfBlock()) {
            last = lexer.token == Token.RETURN || lexer.token == Token.BREAK;
            list.add(statement());
            lexer.accept(Token.SEMICOLON);
        }
        return lexer.leave(list.size() == 1 ? list.getFirst() : new Statement.Block(list.toArray(Statement[]::new)));
    }

    private boolean isAtEndOfBlock() {
        return switch (lexer.token) {
            case ELSE, ELSEIF, END, UNTIL, EOF -> true;
            default -> false;
        };
    }

    private Statement statement() {
        int line = lexer.line;
        Token keyword = lexer.token;
        switch (keyword) {
            case IF, WHILE, DO, FOR, REPEAT, FUNCTION, LOCAL, RETURN, BREAK -> lexer.advance();
            default -> {
                return callOrAssignment();
            }
        }
        return switch (keyword) {
            case IF -> closed(conditional(), keyword, line);
            case WHILE -> closed(whileLoop(), keyword, line);
            case DO -> closed(block(), keyword, line);
            case FOR -> closed(forLoop(), keyword, line);
            case REPEAT -> repeatLoop(line);
            case FUNCTION -> namedFunction(line);
            case LOCAL -> lexer.accept(Token.FUNCTION) ? localFunction() : declaration();
            case RETURN ->
                new Statement.Return(
                        isAtEndOfBlock() || lexer.token == Token.SEMICOLON ? NO_VALUES : expressions.list());
            default -> {
                if (!scopes.isInLoop()) {
                    throw lexer.errorNear("no loop to break");
                }
                yield new Statement.Break();
            }
        };
    }

    private Statement closed(Statement statement, Token opening, int line) {
        lexer.expectClosing(Token.END, opening, line);
        return statement;
    }

    private Statement conditional() {
        List<Expression> conditions = new ArrayList<>();
        List<Statement> branches = new ArrayList<>();
        do {
            conditions.add(expressions.expression());
            lexer.expect(Token.THEN);
            branches.add(block());
        } while (lexer.accept(Token.ELSEIF));
        if (lexer.accept(Token.ELSE)) {
            branches.add(block());
        }
        return new Statement.If(conditions.toArray(Expression[]::new), branches.toArray(Statement[]::new));
    }

    // ---- Loops ----

    private Statement whileLoop() {
        Expression condition = expressions.expression();
        lexer.expect(Token.DO);
        return new Loop.While(condition, loopBody(List.of()));
    }

    private Statement repeatLoop(int line) {
        int firstSlot = scopes.nextSlot();
        scopes.countLoop(1);
        Statement body = statements();
        scopes.countLoop(-1);
        lexer.expectClosing(Token.UNTIL, Token.REPEAT, line);
        Expression condition = expressions.expression();
        scopes.endBlock(firstSlot);
        return new Loop.Repeat(body, condition);
    }

    private Statement forLoop() {
        int slot = scopes.nextSlot();
        List<String> names = names();
        if (names.size() == 1 && lexer.accept(Token.ASSIGN)) {
            Expression first = expressions.expression();
            lexer.expect(Token.COMMA);
            Expression limit = expressions.expression();
            Expression step = lexer.accept(Token.COMMA) ? expressions.expression() : new Expression.Constant(1.0);
            lexer.expect(Token.DO);
            return new Loop.NumericFor(lexer.lastLine, slot, first, limit, step, loopBody(names));
        } else if (names.size() == 1 && lexer.token != Token.IN) {
            throw lexer.errorNear("'=' or 'in' expected");
        }
        lexer.expect(Token.IN);
        int line = lexer.line;
        Expression[] values = expressions.list();
        lexer.expect(Token.DO);
        return new Loop.GenericFor(line, slot, names.size(), values, loopBody(names));
    }

    private Statement loopBody(List<String> variables) {
        int firstSlot = scopes.nextSlot();
        variables.forEach(scopes::declare);
        scopes.countLoop(1);
        Statement body = statements();
        scopes.countLoop(-1);
        scopes.endBlock(firstSlot);
        return body;
    }

    // ---- Variables ----

    private List<String> names() {
        List<String> names = new ArrayList<>();
        do {
            names.add(lexer.expectName());
        } while (lexer.accept(Token.COMMA));
        return names;
    }

    private Statement declaration() {
        int slot = scopes.nextSlot();
        List<String> names = names();
        Expression[] values = lexer.accept(Token.ASSIGN) ? expressions.list() : NO_VALUES;
        names.forEach(scopes::declare);
        return new Statement.Declaration(slot, names.size(), values);
    }

    /** Declares the variable before the function, so that the function can call itself. */
    private Statement localFunction() {
        Statement declaration = new Statement.Declaration(scopes.nextSlot(), 1, new Expression.Constant(null));
        String name = lexer.expectName();
        scopes.declare(name);
        Variable variable = scopes.resolve(name);
        return new Statement.Block(
                declaration, new Statement.Assignment(0, variable, expressions.function(false, lexer.line)));
    }

    private Statement namedFunction(int line) {
        Variable variable = scopes.resolve(lexer.expectName());
        while (lexer.token == Token.DOT) {
            variable = expressions.field(variable);
        }
        boolean isMethod = lexer.token == Token.COLON;
        variable = isMethod ? expressions.field(variable) : variable;
        return new Statement.Assignment(line, variable, expressions.function(isMethod, line));
    }

    private Statement callOrAssignment() {
        Expression next = expressions.suffixed();
        if (next instanceof FunctionCall call) {
            return new Statement.Invocation(call);
        }
        List<Variable> targets = new ArrayList<>();
        while (next != null) {
            if (!(next instanceof Variable target)) {
                throw lexer.errorNear("syntax error");
            }
            targets.add(target);
            next = lexer.accept(Token.COMMA) ? expressions.suffixed() : null;
        }
        lexer.expect(Token.ASSIGN);
        Expression[] values = expressions.list();
        return targets.size() == 1 && values.length == 1
                ? new Statement.Assignment(lexer.lastLine, targets.getFirst(), values[0])
                : new Statement.MultipleAssignment(lexer.lastLine, targets.toArray(Variable[]::new), values);
    }
}
