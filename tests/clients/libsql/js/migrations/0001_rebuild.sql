PRAGMA foreign_keys=OFF;
--> statement-breakpoint
CREATE TABLE `__new_users` (
	`id` integer PRIMARY KEY AUTOINCREMENT NOT NULL,
	`name` text NOT NULL,
	`born` integer,
	`settings` text DEFAULT '{}',
	CONSTRAINT "named" CHECK(length("name") > 0)
);
--> statement-breakpoint
INSERT INTO `__new_users`("id", "name", "born", "settings") SELECT "id", "name", "born", "settings" FROM `users`;
--> statement-breakpoint
DROP TABLE `users`;
--> statement-breakpoint
ALTER TABLE `__new_users` RENAME TO `users`;
--> statement-breakpoint
PRAGMA foreign_keys=ON;
--> statement-breakpoint
CREATE UNIQUE INDEX `users_name` ON `users` (`name`);
