#pragma once

#include <concepts>
#include <memory>
#include <type_traits>
#include <utility>

namespace rqlite {

template <typename Signature>
class UniqueFunction;

// Like std::function, but it is never copied, so it can own what cannot be copied or is too large
// for that. It stands in for C++23's std::move_only_function. An empty one must not be called.
template <typename Return, typename... Arguments>
class UniqueFunction<Return(Arguments...)> {
 public:
  UniqueFunction() = default;
  template <typename Function>
    requires(!std::same_as<Function, UniqueFunction> &&
             std::is_invocable_r_v<Return, Function&, Arguments...>)
  UniqueFunction(Function function)  // NOLINT(google-explicit-constructor)
      : target_(std::make_unique<Target<Function>>(std::move(function))) {}

  explicit operator bool() const { return target_ != nullptr; }
  // Const like that of std::function: the function may still change or move what it has captured.
  Return operator()(Arguments... arguments) const {
    return target_->call(std::forward<Arguments>(arguments)...);
  }

 private:
  struct Callable {
    virtual ~Callable() = default;
    virtual Return call(Arguments... arguments) = 0;
  };
  template <typename Function>
  struct Target final : Callable {
    explicit Target(Function given) : function(std::move(given)) {}
    Return call(Arguments... arguments) override {
      return static_cast<Return>(function(std::forward<Arguments>(arguments)...));
    }
    Function function;
  };

  std::unique_ptr<Callable> target_;
};

}  // namespace rqlite
