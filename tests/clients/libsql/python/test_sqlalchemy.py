"""SQLAlchemy over `sqlalchemy-libsql`, and its migrations with Alembic."""

import contextlib

import pytest
import sqlalchemy as sa
from alembic.migration import MigrationContext
from alembic.operations import Operations
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column, relationship, sessionmaker

from server import ADDRESS, TOKEN, rows


class Base(DeclarativeBase):
    pass


class Author(Base):
    __tablename__ = "authors"
    id: Mapped[int] = mapped_column(primary_key=True)
    name: Mapped[str] = mapped_column(unique=True)
    books: Mapped[list["Book"]] = relationship(order_by="Book.id")


class Book(Base):
    __tablename__ = "books"
    id: Mapped[int] = mapped_column(primary_key=True)
    title: Mapped[str]
    author_id: Mapped[int] = mapped_column(sa.ForeignKey("authors.id", ondelete="CASCADE"))


def author(name, *titles):
    return Author(name=name, books=[Book(title=title) for title in titles])


def stored():
    return rows("SELECT name, title FROM authors LEFT JOIN books ON author_id = authors.id ORDER BY 1, 2")


@pytest.fixture
def engine():
    engine = sa.create_engine(f"sqlite+libsql://{ADDRESS}", connect_args={"auth_token": TOKEN},
                              poolclass=sa.QueuePool)
    Base.metadata.create_all(engine)
    yield engine
    engine.dispose()
    rows("DROP TABLE books", "DROP TABLE authors")


def test_relations_and_inspection(engine):
    with Session(engine) as session:
        session.add(author("ann", "one", "two"))
        session.commit()
        assert [book.title for book in session.scalars(sa.select(Author)).one().books] == ["one", "two"]
        session.execute(sa.delete(Book))
        session.rollback()
    assert stored() == [("ann", "one"), ("ann", "two")]
    assert sa.inspect(engine).get_foreign_keys("books")[0]["referred_table"] == "authors"


def test_block_commits_or_rolls_back(engine):
    sessions = sessionmaker(engine)
    with sessions.begin() as session:
        session.add(author("ann", "one"))
    with pytest.raises(KeyError), sessions.begin() as session:
        session.add(author("bob", "two"))
        session.flush()
        raise KeyError
    assert stored() == [("ann", "one")]


def test_savepoints_skip_duplicates_which_the_driver_reports_as_value_errors(engine):
    with Session(engine) as session, session.begin():
        session.add(author("ann"))
        for name in "bob", "ann", "eve":
            with contextlib.suppress(ValueError), session.begin_nested():
                session.add(author(name, "new"))
        session.flush()
        assert stored() == []
    assert stored() == [("ann", None), ("bob", "new"), ("eve", "new")]


def test_transactions_that_insert_into_one_table_at_once_have_no_conflict(engine):
    sessions = {name: Session(engine) for name in "abcd"}
    for name, session in sessions.items():
        session.add(author(name, f"by {name}"))
        session.flush()
    for session in reversed(sessions.values()):
        session.commit()
        session.close()
    assert stored() == [(name, f"by {name}") for name in sessions]


def test_conflict_fails_the_commit_and_the_session_goes_on(engine):
    rows("INSERT INTO authors VALUES(1, 'ann')")
    with Session(engine) as session:
        session.execute(sa.text("BEGIN"))
        ann = session.get(Author, 1)
        rows("UPDATE authors SET name = 'anna'")
        ann.name += "!"
        with pytest.raises(ValueError, match="database is locked"):
            session.commit()
        session.rollback()
        ann.name += "!"
        session.commit()
    assert stored() == [("anna!", None)]


@pytest.mark.parametrize("setting", ["OFF", "ON"])
def test_migration_rebuilds_a_table_that_others_refer_to_as_on_sqlite(engine, setting):
    """Without -fk, dropping the old table never cascades. In SQLite, that takes the OFF."""
    def outcome(engine, checks):
        with Session(engine) as session, session.begin():
            session.add_all([author("ann", "one", "two"), author("bob", "three")])
        with engine.connect() as db:
            db.exec_driver_sql(f"PRAGMA foreign_keys={checks}")
            with Operations(MigrationContext.configure(db)).batch_alter_table("authors") as table:
                table.alter_column("name", type_=sa.Text, new_column_name="pen_name")
                table.add_column(sa.Column("fee", sa.Integer, nullable=False, server_default="5"))
            db.commit()
            assert db.scalar(sa.text("SELECT count(*) FROM books")) == 3
            db.exec_driver_sql("PRAGMA foreign_keys=ON")
            with pytest.raises(Exception, match="FOREIGN KEY constraint failed"):
                db.execute(sa.insert(Book).values(title="orphan", author_id=9))
            db.exec_driver_sql("DELETE FROM authors WHERE pen_name = 'bob'")
            db.commit()
            return [db.exec_driver_sql(f"SELECT * FROM {source}").all() for source in (
                "authors", "books", "pragma_table_info('authors')", "pragma_index_list('authors')",
                "pragma_foreign_key_list('books')", "pragma_foreign_key_check('books')")]

    plain = sa.create_engine("sqlite://")
    Base.metadata.create_all(plain)
    assert outcome(engine, setting) == outcome(plain, "OFF")
