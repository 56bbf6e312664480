// SPDX-License-Identifier: Apache-2.0

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** Makes the calls of the JDBC driver for bridge.go, which describes the requests and answers. */
public final class Jdbc {
    private final Map<String, Connection> connections = new ConcurrentHashMap<>();
    private final long thinkMillis;

    private Jdbc(long thinkMillis) {
        this.thinkMillis = thinkMillis;
    }

    public static void main(String[] args) throws Exception {
        Class.forName("org.postgresql.Driver");
        Jdbc bridge = new Jdbc(Long.parseLong(args[0]));
        ExecutorService threads = Executors.newCachedThreadPool();
        System.out.println("ready");
        new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> {
            List<String> fields = List.of(line.split("\t"));
            threads.execute(() -> bridge.serve(fields.get(0), fields.get(1), fields.subList(2, fields.size())));
        });
        Runtime.getRuntime().halt(0); // threads may wait for ever
    }

    private void serve(String id, String request, List<String> arguments) {
        String statusOfError = "failed";
        try {
            if (request.equals("connect")) {
                connections.put(id, DriverManager.getConnection(arguments.get(0)));
                connections.get(id).setAutoCommit(false);
                answer(id, "ok", "");
            } else if (request.equals("transact")) {
                String value = execute(connections.get(id), arguments);
                statusOfError = "unknown";
                connections.get(id).commit();
                answer(id, "ok", value);
            } else if (connections.containsKey(id)) {
                connections.remove(id).close();
            }
        } catch (SQLException | InterruptedException | RuntimeException error) {
            answer(id, statusOfError, error.toString());
        }
    }

    /** Runs the statements, and returns the value that the last one selects. */
    private String execute(Connection connection, List<String> statements)
            throws SQLException, InterruptedException {
        try (Statement statement = connection.createStatement()) {
            for (String text : statements) {
                if (text.equals("think")) {
                    Thread.sleep(thinkMillis);
                } else {
                    statement.execute(text);
                }
            }
            ResultSet rows = statement.getResultSet();
            rows.next();
            return rows.getString(1);
        }
    }

    private static void answer(String id, String status, String text) {
        System.out.println(id + "\t" + status + "\t" + text.replace('\n', ' '));
    }
}
